#include "lib/card.h"
#include "text/lines.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define FILE_SIZE_MAX 4096u

/* Parse "MM/YY" or "MM/YYYY". Returns false if the format is wrong. The server
 * checks that the month and year are in range. */
static bool
expiry_read(const char *text, uint32_t *ret_month, uint32_t *ret_year)
{
    size_t length = strlen(text);
    size_t i;

    if ((length != 5 && length != 7) || text[2] != '/') {
        return false;
    }
    for (i = 0; i < length; i++) {
        if (i != 2 && !isdigit((unsigned char)text[i])) {
            return false;
        }
    }
    *ret_month = (uint32_t)strtoul(text, NULL, 10);
    *ret_year = (uint32_t)strtoul(text + 3, NULL, 10);
    *ret_year += length == 5 ? 2000 : 0;
    return true;
}

int
card_read(const struct cli *cli, const char *number, const char *expiry,
          struct card *ret_card)
{
    struct cli_bytes bytes = {NULL, 0};
    const char *text;
    size_t length;

    if (expiry != NULL &&
        !expiry_read(expiry, &ret_card->expiry_month, &ret_card->expiry_year)) {
        return cli_usage(cli, "--expiry %s: expected MM/YY", expiry);
    }
    if (!cli_text(cli, number, FILE_SIZE_MAX, &bytes)) {
        return CLI_EXIT_FAILED;
    }
    if (number[0] != '@' && strcmp(number, "-") != 0) {
        /* Other users can read the arguments in the process list. */
        memset((char *)(uintptr_t)number, 'x', strlen(number));
    }
    bytes.data[strcspn((char *)bytes.data, "\r\n")] = '\0';
    text = rpcrt__text_trim((char *)bytes.data);
    length = strlen(text);
    if (length < CARD_NUMBER_SIZE) {
        memcpy(ret_card->number, text, length + 1);
    }
    explicit_bzero(bytes.data, bytes.size);
    free(bytes.data);
    if (length == 0 || length >= CARD_NUMBER_SIZE) {
        return length == 0
                   ? cli_usage(cli, "no card number")
                   : cli_usage(cli, "a card number of more than %u characters",
                               CARD_NUMBER_SIZE - 1);
    }
    return 0;
}

void
card_clear(struct card *card)
{
    explicit_bzero(card, sizeof(*card));
}
