/*
 * etcd changes with a snapshot's first part, so a restore waits for old calls before that.
 */
#include "kv/etcd/fake.h"
#include "kv/maintenance/maintenance.h"
#include "kv/v1/snapshot.pb-c.h"
#include "support/daemon.h"

#include <criterion/criterion.h>
#include <stdio.h>

static void
count(void *n_waits)
{
    ++*(unsigned *)n_waits;
}

Test(etcd_restore, waits_before_it_reads_a_part, .timeout = 60)
{
    Kv__V1__SnapshotBegin begin = KV__V1__SNAPSHOT_BEGIN__INIT;
    static struct fake fake;
    struct common_error error;
    unsigned n_waits = 0;
    uint8_t bytes[64];
    char path[96];
    FILE *file;

    DAEMON_FOLDER(folder);
    (void)snprintf(path, sizeof path, "%s/snapshot", folder);
    begin.what = "rpcrt kv snapshot";
    begin.format = 1;
    bytes[0] = (uint8_t)protobuf_c_message_pack(&begin.base, bytes + 1);
    file = fopen(path, "wb");
    cr_assert_not_null(file);
    cr_assert_eq(fwrite(bytes, bytes[0] + 1u, 1, file), 1);
    cr_assert_eq(fclose(file), 0);
    fake_start(&fake);
    cr_expect_eq(
        kvs_restore(fake.engine, path, 0, count, &n_waits, &error, NULL),
        RPCRT_DATA_LOSS, "%s", error.text);
    cr_expect_eq(n_waits, 1);
    fake_stop(&fake);
}
