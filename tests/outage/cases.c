/*
 * The table of cases: see cases.h.
 */
#include "tests/outage/cases.h"

#include "tests/outage/scene.h"

#define CARD                                                                   \
    "'card':{'number':'4111111111111111','expiryMonth':12,'expiryYear':2050}"
#define EUR(minor) "{'minor':" #minor ",'currency':'EUR'}"
#define KEY(key) "{'idempotencyKey':'" key "',"
#define ISSUE "operator IssueCard " KEY("i") CARD ",'balance':" EUR(900) "}"

/* clang-format off */

/* -- the payment service --------------------------------------------------- */

#define PAY(method, key, minor) "red " method " " KEY(key) CARD ",'amount':" EUR(minor) "}"
#define AUTHORIZE PAY("Authorize", "a", 500)
#define CHARGE PAY("Charge", "a", 500)
#define CAPTURE "red Capture " KEY("c") "'paymentId':'$id','minor':300}"
#define VOID "red Void " KEY("v") "'paymentId':'$id'}"
#define VOID_BY_KEY "red Void " KEY("v") "'authorizeKey':'a'}"
#define REFUND(key) "red Refund " KEY(key) "'paymentId':'$id','minor':300}"
#define GET_PAYMENT "red GetPayment {'paymentId':'$id'}"

const struct sweep_case payment_cases[] = {
    {.call = ISSUE},
    {.call = "operator GetBalance {" CARD "}", .setup = {ISSUE, AUTHORIZE}},
    {.call = "red GetBalance {'merchant':'red'}", .setup = {ISSUE, CHARGE}},
    {.call = AUTHORIZE, .setup = {ISSUE}},
    {.call = AUTHORIZE, .setup = {ISSUE, VOID_BY_KEY}, .code = RPCRT_FAILED_PRECONDITION},
    {.call = PAY("Authorize", "a", 901), .setup = {ISSUE}, .code = RPCRT_FAILED_PRECONDITION},
    {.call = CHARGE, .setup = {ISSUE}},
    {.call = PAY("Charge", "a", 901), .setup = {ISSUE}, .code = RPCRT_FAILED_PRECONDITION},
    {.call = PAY("Charge", "a", 400), .setup = {ISSUE}, .rival = PAY("Charge", "b", 300)},
    {.call = CAPTURE, .setup = {ISSUE, AUTHORIZE}},
    {.call = CAPTURE, .setup = {ISSUE, AUTHORIZE}, .rival = VOID},
    {.call = CAPTURE, .setup = {ISSUE, AUTHORIZE, SCENE_OVERDUE}, .code = RPCRT_FAILED_PRECONDITION},
    {.call = VOID, .setup = {ISSUE, AUTHORIZE}},
    {.call = VOID_BY_KEY, .setup = {ISSUE, CHARGE}},
    {.call = VOID_BY_KEY, .setup = {ISSUE}},
    {.call = VOID_BY_KEY, .setup = {ISSUE}, .rival = AUTHORIZE},
    {.call = REFUND("r"), .setup = {ISSUE, CHARGE}},
    {.call = REFUND("r"), .setup = {ISSUE, CHARGE}, .rival = REFUND("s")},
    {.call = GET_PAYMENT, .setup = {ISSUE, AUTHORIZE}},
    {.call = GET_PAYMENT, .setup = {ISSUE, AUTHORIZE, SCENE_OVERDUE}},
    {.call = "red ListPayments {}", .setup = {ISSUE, CHARGE}},
    {.call = "operator ListAccounts {}", .setup = {ISSUE}},
    {.call = "operator RepairCards {}", .setup = {ISSUE}},
    {.call = NULL}};

/* -- the shop -------------------------------------------------------------- */

#define USER "{'user':'anna','password':'" CENSUS_PASSWORD "'}"
#define REGISTER "- Register " USER
#define ANNA REGISTER, "anna Login " USER
#define STAFF "staff Login {'user':'" STACK_STAFF "','password':'" STACK_PASSWORD "'}"
#define ADD_PET(id, minor) \
    "staff AddPet {'pet':{'id':'" id "','species':'cat','name':'Mia','price':" EUR(minor) "}}"
#define MIA STAFF, ADD_PET("mia", 500)
#define RAISE_PRICE "staff UpdatePet {'petId':'mia','price':" EUR(600) "}"
#define TO_CART(id) "anna AddToCart {'petId':'" id "'}"
#define CART MIA, ANNA, TO_CART("mia")
#define CHECKOUT "anna Checkout " KEY("k") CARD "}"
#define PAID ISSUE, CART, CHECKOUT
/* The card is unknown, and ListOrders names the order. */
#define DECLINED CART, CHECKOUT, "anna ListOrders {}"
#define CANCEL "anna CancelOrder {'orderId':'$id'}"
/* The data is the head of a PNG file. */
#define SET_PICTURE "staff SetPicture {'petId':'mia','data':'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABAAAAAAAAAAAA'}"

const struct sweep_case shop_cases[] = {
    {.call = REGISTER},
    {.call = "anna Login " USER, .setup = {REGISTER}},
    {.call = "anna Login {'user':'anna','password':'a wrong one'}", .setup = {REGISTER},
     .code = RPCRT_UNAUTHENTICATED},
    {.call = "anna Logout {}", .setup = {ANNA}},
    {.call = "anna ChangePassword {'oldPassword':'" CENSUS_PASSWORD "','newPassword':'" CENSUS_NEW_PASSWORD "'}",
     .setup = {ANNA, "other Login " USER}, .has_stages = true},
    {.call = "staff RemoveStaff {'user':'" STACK_STAFF "'}", .setup = {STAFF}, .has_stages = true},
    {.call = ADD_PET("mia", 500), .setup = {STAFF}},
    {.call = RAISE_PRICE, .setup = {MIA}},
    {.call = RAISE_PRICE, .setup = {MIA}, .rival = "staff UpdatePet {'petId':'mia','name':'Max'}"},
    {.call = "staff RemovePet {'petId':'mia'}", .setup = {MIA, SET_PICTURE}},
    {.call = "- GetPet {'petId':'mia'}", .setup = {MIA}},
    {.call = "- ListPets {}", .setup = {MIA}},
    {.call = "- ListPets {'text':'mia','withUnavailable':true}", .setup = {MIA}},
    {.call = SET_PICTURE, .setup = {MIA}},
    {.call = "- GetPicture {'petId':'mia'}", .setup = {MIA, SET_PICTURE}},
    {.call = TO_CART("mia"), .setup = {MIA, ANNA}},
    {.call = TO_CART("mia"), .setup = {MIA, ADD_PET("max", 100), ANNA}, .rival = TO_CART("max")},
    {.call = "anna RemoveFromCart {'petId':'mia'}", .setup = {CART}},
    {.call = "anna GetCart {}", .setup = {CART}},
    {.call = CHECKOUT, .setup = {ISSUE, CART}, .has_stages = true},
    {.call = CHECKOUT, .setup = {ISSUE, CART, ADD_PET("max", 100)}, .has_stages = true, .rival = TO_CART("max")},
    {.call = CHECKOUT, .setup = {CART}, .code = RPCRT_FAILED_PRECONDITION, .has_stages = true},
    {.call = "anna Checkout " KEY("l") CARD ",'orderId':'$id'}", .setup = {DECLINED, ISSUE}, .has_stages = true},
    {.call = "anna GetOrder {'orderId':'$id'}", .setup = {PAID}},
    {.call = "anna ListOrders {}", .setup = {PAID}},
    {.call = CANCEL, .setup = {PAID}, .has_stages = true},
    {.call = CANCEL, .setup = {DECLINED}, .has_stages = true},
    {.call = "staff GetCustomerOrder {'orderId':'$id'}", .setup = {PAID}},
    {.call = "staff ListCustomerOrders {'user':'anna'}", .setup = {PAID}},
    {.call = "staff ListCustomerOrders {'user':'*'}", .setup = {PAID}},
    {.call = "staff CancelCustomerOrder {'orderId':'$id'}", .setup = {PAID}, .has_stages = true},
    {.call = NULL}};

/* clang-format on */
