/*
 * petctl export: print the pets for sale as CSV, which petctl import can read.
 */
#include "petctl/petctl.h"

#include "petctl/sheet.h"

#include <stdio.h>
#include <string.h>

static void
print_cell(const char *text, char end)
{
    (void)fputs(sheet_needs_apostrophe(text) ? "\"'" : "\"", stdout);
    for (; *text != '\0'; text++) {
        if (*text == '"') {
            (void)putchar('"');
        }
        (void)putchar((unsigned char)*text < ' ' ? ' ' : *text);
    }
    (void)printf("\"%c", end);
}

static void
print_row(const Petstore__V1__Pet *pet)
{
    char price[MONEY_TEXT_SIZE] = "";

    if (pet->price != NULL) {
        money_write(pet->price->minor, pet->price->currency, price);
    }
    print_cell(pet->id, ',');
    print_cell(pet->species, ',');
    print_cell(pet->name, ',');
    (void)printf("%s,", price);
    print_cell(pet->price != NULL ? pet->price->currency : "", ',');
    print_cell(pet->description, '\n');
}

static int
run(struct cli *cli)
{
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__ListPetsReply *reply = NULL;
    char token[CLI_PAGE_TOKEN_SIZE] = "";
    int exit_code = 0;

    if (cli->json) {
        return cli_usage(cli, "for JSON, use: petctl --json list --all");
    }
    cli->token_file = NULL; /* listing needs no session */
    cli->sends_secrets = false;
    if (!cli_connect(cli, &exit_code)) {
        return exit_code;
    }
    request.sort = PETSTORE__V1__LIST_PETS_REQUEST__SORT__NAME;
    request.page_size = 100;
    request.page_token = token;
    do {
        if (petstore_list_pets(cli->call, &request, &reply) != RPCRT_OK) {
            return cli_call_failed(cli);
        }
        if (token[0] == '\0') {
            /* Without a byte order mark, Excel doesn't read UTF-8. */
            (void)puts("\xef\xbb\xbf"
                       "id,species,name,price,currency,description");
        }
        for (size_t i = 0; i < reply->n_pets; i++) {
            print_row(reply->pets[i]);
        }
        if (!cli_page_keep(cli, reply->next_page_token, token)) {
            return CLI_EXIT_FAILED;
        }
    } while (token[0] != '\0');
    return 0;
}

static const char help[] = "Edit the file in a spreadsheet, and apply it with "
                           "petctl import --update. An\n"
                           "apostrophe marks text that a spreadsheet would "
                           "take for a formula or a number.";

const struct cli_command command_export = CLI_COMMAND(
    "export", "", "print the pets for sale as CSV", .help = help, .run = run);
