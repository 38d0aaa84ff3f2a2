/*
 * The rules of payment.proto hold for the payment service of this project, on
 * each engine and transport.
 */
#include "tests/contract/payment/inside.h"

/* A test for each. */
#define RULE(name, ...) INSIDE(name)
#define LEFT_OUT(name, method, why)
#include "contract/payment/rules.def"
