/*
 * Contents: what travels beside a message arrives too, also through a proxy.
 */
#include "table.h"

#include <string.h>

void
any_metadata_key_arrives(struct stage *stage)
{
    static char keys[][10] = {"tenant-id", "tenant_id", "tenant.id"};
    Notary__Wish wish = NOTARY__WISH__INIT;
    const Notary__Wish *reply;
    STAGE_CALL(call, stage);

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        wish.metadata = keys[i];
        expect_ok(call, rpcrt_call_set_metadata_text(call, keys[i], keys[i]));
        expect_ok(call, notary_reflect(call, &wish, &reply));
        cr_assert_str_eq(reply->metadata, keys[i]);
    }
}

/* Both are near their limits, and above the 4 KiB that nginx allows by default. */
void
large_headers_and_errors_arrive(struct stage *stage)
{
    Notary__Wish wish = NOTARY__WISH__INIT;
    const Notary__Wish *reply;
    size_t size = 0;
    STAGE_CALL(call, stage);

    wish.header_size = 7000;
    expect_ok(call, notary_reflect(call, &wish, &reply));
    cr_assert_not_null(rpcrt_call_header(call, "large", &size));
    cr_assert_eq(size, 7000);
    wish.header_size = 0;
    wish.n_violations = 40;
    expect_code(call, RPCRT_INVALID_ARGUMENT,
                notary_reflect(call, &wish, &reply));
    cr_assert_eq(rpcrt_call_violations(call, NULL, 0), 40);
}
