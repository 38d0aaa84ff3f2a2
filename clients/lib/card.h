/*
 * Reads a payment card from the command line. All users of the machine can see
 * arguments in the process list, so the card number may also be given as "-" or
 * "@FILE": see cli_value().
 */
#ifndef CLIENTS_LIB_CARD_H
#define CLIENTS_LIB_CARD_H

#include "lib/cli.h"

#define CARD_NUMBER_SIZE 65u

struct card {
    char number[CARD_NUMBER_SIZE];
    uint32_t expiry_month;
    uint32_t expiry_year; /* four digits */
};

/* The paragraph of --help for commands that take a card number. */
#define CARD_HELP                                                              \
    "A card number on the command line can be seen by other users of this "    \
    "machine\n"                                                                \
    "for a moment. Use - to read it from standard input, or @FILE from a "     \
    "file."

/* Parse a card's number and expiry date; the server validates the number.
 * `expiry` is "MM/YY" or "MM/YYYY", or NULL to leave the date in `ret_card`
 * unchanged. If `number` is the number itself, it is overwritten. Returns 0,
 * or an exit code after printing the error. */
int card_read(const struct cli *cli, const char *number, const char *expiry,
              struct card *ret_card);

/* Wipe the card's data from memory. */
void card_clear(struct card *card);

#endif
