/*
 * paymentd and petstored refuse to start on each other's namespace.
 */
#include "clients/front.h"

Test(namespaces, are_not_shared_by_payments_and_shop, .timeout = 60)
{
    char files[4][FRONT_PATH_SIZE];

    FRONT(front, true);
    {
        const char *const shop[] = {"--listen",
                                    "tcp://127.0.0.1:0",
                                    "--kv",
                                    front.kvd.address,
                                    "--payment",
                                    front.paymentd.address,
                                    "--kv-token-file",
                                    front_path(&front, "kv-payment", files[0]),
                                    NULL};
        const char *const payment[] = {
            "--listen",
            "tcp://127.0.0.1:0",
            "--insecure-plaintext",
            "--kv",
            front.kvd.address,
            "--kv-token-file",
            front_path(&front, "kv-petstore", files[1]),
            "--tokens",
            front_path(&front, "tokens", files[2]),
            "--secrets",
            front_path(&front, "secrets", files[3]),
            NULL};

        EXPECT_EXIT(&front, 1, front_run(&front, "PETSTORED", NULL, shop));
        EXPECT_IN(front.result.err, "the service 'payment'");
        EXPECT_EXIT(&front, 1, front_run(&front, "PAYMENTD", NULL, payment));
        EXPECT_IN(front.result.err, "the service 'petstore'");
    }
}
