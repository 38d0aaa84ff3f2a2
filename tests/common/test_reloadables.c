/*
 * A renewed certificate counts only if every port and channel can use its files.
 */
#include "common/reloadables.h"

#include <criterion/criterion.h>

static enum rpcrt_code
answer(void *code, struct common_error *ret_error)
{
    (void)ret_error;
    return *(const enum rpcrt_code *)code;
}

Test(reloadables, are_usable_only_if_all_certificates_are)
{
    enum rpcrt_code codes[3] = {RPCRT_OK, RPCRT_OK, RPCRT_OK};
    struct common_reloadable entries[3];

    for (size_t i = 0; i < 3; i++) {
        entries[i] =
            (struct common_reloadable){.kind = COMMON_RELOADABLE_CLIENT,
                                       .check = answer,
                                       .check_tls = i == 1 ? NULL : answer,
                                       .arg = &codes[i]};
        common_reloadable_add(&entries[i]);
    }
    cr_expect(common_reloadables_check_tls());
    for (size_t i = 0; i < 3; i += 2) {
        codes[i] = RPCRT_FAILED_PRECONDITION;
        cr_expect_not(common_reloadables_check_tls());
        codes[i] = RPCRT_OK;
    }
    for (size_t i = 0; i < 3; i++) {
        common_reloadable_remove(&entries[i]);
    }
}
