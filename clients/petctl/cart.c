/*
 * petctl cart: show or change the customer's cart.
 */
#include "petctl/petctl.h"

#include <string.h>

static int
run(struct cli *cli)
{
    Petstore__V1__GetCartRequest get = PETSTORE__V1__GET_CART_REQUEST__INIT;
    Petstore__V1__AddToCartRequest add =
        PETSTORE__V1__ADD_TO_CART_REQUEST__INIT;
    Petstore__V1__RemoveFromCartRequest leave =
        PETSTORE__V1__REMOVE_FROM_CART_REQUEST__INIT;
    const char *what = cli->argc > 0 ? cli->argv[0] : "show";
    bool adds = strcmp(what, "add") == 0;
    const void *cart = NULL;
    int exit_code = 0;
    int i;

    petctl_total_lock(cli);
    if (strcmp(what, "show") == 0 && cli->argc <= 1) {
        return petctl_call(cli, PETCTL_METHOD(GET_CART), &get.base);
    }
    if (cli->argc < 2 || (!adds && strcmp(what, "remove") != 0)) {
        return cli_usage(cli, "usage: %s cart [show|add PET...|remove PET...]",
                         cli->program);
    }
    for (i = 1; i < cli->argc && exit_code == 0; i++) {
        /* The next reply won't list the removed pets of the last one. */
        if (cart != NULL) {
            petctl_removed_tell(cli, cart);
        }
        add.pet_id = petctl_trim(cli->argv[i]);
        leave.pet_id = add.pet_id;
        cart = cli_invoke(cli,
                          adds ? PETCTL_METHOD(ADD_TO_CART)
                               : PETCTL_METHOD(REMOVE_FROM_CART),
                          adds ? &add.base : &leave.base, &exit_code);
    }
    return exit_code != 0 ? exit_code : petctl_print(cli, cart);
}

static const char help[] =
    "Without arguments, shows the cart. A pet in a cart is not reserved.";

const struct cli_command command_cart =
    CLI_COMMAND("cart", "[add|remove PET...]", "show or change your cart",
                .help = help, .n_arguments_max = 17, .run = run);
