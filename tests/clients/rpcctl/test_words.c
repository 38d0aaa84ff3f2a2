/*
 * The words of a command line as people write them: an address behind the
 * command, help asked for in any way, a method by its last name, and what Tab
 * makes of the beginning of one.
 */
#include "clients/rpcctl/desk.h"

#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>

Test(rpcctl_words, have_the_address_before_or_behind_the_command, .timeout = 60)
{
    const char *address;

    DESK(desk, "ipc");
    address = desk.bed.address;
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, "health", address));
    EXPECT_OUT(&desk, "SERVING\n");
    EXPECT_EXIT(
        &desk, 0,
        RPCCTL_BARE(&desk, "call", address, "Echo", "payload=hi", "--json"));
    EXPECT_OUT(&desk, "{\"payload\":\"aGk=\"}\n");
    /* What only has one in it is none, nor is a second one. */
    EXPECT_EXIT(
        &desk, 0,
        RPCCTL_BARE(&desk, "call", "Echo", "payload=a://b", address, "--json"));
    EXPECT_OUT(&desk, "{\"payload\":\"YTovL2I=\"}\n");
    EXPECT_EXIT(&desk, 2,
                RPCCTL_BARE(&desk, address, "call", "Echo", "ipc://other"));
    EXPECT_IN(desk.result.err, "'ipc://other': expected JSON");
}

static void
check_list_with_tls(void)
{
    char text[400];
    char path[160];
    char list[200];

    DESK(desk, "tls");
    cr_assert_eq(setenv("SSL_CERT_FILE", bed_cert("ca.pem"), 1), 0);
    (void)snprintf(text, sizeof text, "# servers\n%s\n", desk.bed.address);
    (void)snprintf(list, sizeof list, "file://%s",
                   desk_write(&desk, "list", text, path));
    /* The system's CAs accept the server, which then asks for a certificate. */
    EXPECT_EXIT(&desk, 64 + RPCRT_UNAVAILABLE,
                RPCCTL_BARE(&desk, list, "health"));
    EXPECT_IN(desk.result.err, "--tls-cert FILE and --tls-key FILE are");
}

Test(rpcctl_words, may_name_a_list_of_servers_with_tls, .timeout = 60)
{
    check_list_with_tls();
}

Test(rpcctl_words, may_name_a_list_of_https_servers, .timeout = 60)
{
    cr_assert_eq(setenv("BED_HTTP", "http", 1), 0); /* with TLS: https:// */
    check_list_with_tls();
}

Test(rpcctl_words, ask_for_help_in_any_way, .timeout = 60)
{
    DESK(desk, NULL);
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, "-h"));
    EXPECT_IN(desk.result.out, "Usage: rpcctl [ADDRESS]");
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, "help"));
    EXPECT_IN(desk.result.out, "Usage: rpcctl [ADDRESS]");
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, "help", "call"));
    EXPECT_IN(desk.result.out, "rpcctl call METHOD [REQUEST]...");
    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, "call", "-h"));
    EXPECT_IN(desk.result.out, "rpcctl call METHOD [REQUEST]...");
}

/* Each server has methods of grpc.*: nobody means these by Watch. */
Test(rpcctl_words, name_the_services_own_methods, .timeout = 60)
{
    char command[400];

    DESK(desk, NULL);
    (void)snprintf(command, sizeof command,
                   "protoc -Iidl -Irpcrt/admin -I/usr/include "
                   "--include_imports "
                   "--descriptor_set_out=%s idl/kv/v1/kv.proto "
                   "rpcrt/admin/grpc/health/v1/health.proto",
                   desk.set);
    cr_assert_eq(system(command), 0);
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "template", "Watch"));
    EXPECT_IN(desk.result.out, "\"keysOnly\"");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "template", "Check"));
    EXPECT_IN(desk.result.out, "\"service\"");
}

/* What bash offers for the last of some words. */
static void
complete(const struct desk *desk, const char *words, char *ret_text, int size)
{
    char command[1500];
    FILE *pipe;
    size_t n;

    (void)snprintf(command, sizeof command,
                   "bash -c '. clients/lib/completion.bash\n"
                   "COMP_LINE=\"$RPCCTL --address %s %s\"\n"
                   "COMP_WORDS=($COMP_LINE)\n"
                   "COMP_CWORD=$((${#COMP_WORDS[@]} - 1))\n"
                   "_rpcrt \"$RPCCTL\" \"${COMP_WORDS[-1]}\"\n"
                   "echo \"${COMPREPLY[@]}\"'",
                   desk->bed.address, words);
    pipe = popen(command, "re");
    cr_assert_not_null(pipe);
    n = fread(ret_text, 1, (size_t)size - 1, pipe);
    ret_text[n] = '\0';
    (void)pclose(pipe);
}

Test(rpcctl_words, are_completed_to_short_names_and_full_ones, .timeout = 60)
{
    char text[1000];

    DESK(desk, "ipc");
    complete(&desk, "call Su", text, sizeof text);
    cr_assert_str_eq(text, "Sum\n");
    complete(&desk, "call probe.v1.Probe/Su", text, sizeof text);
    cr_assert_str_eq(text, "probe.v1.Probe/Sum\n");
    complete(&desk, "call Ch", text, sizeof text); /* not grpc's Check */
    cr_assert_str_eq(text, "Chat ChatLater\n");
    complete(&desk, "trace a.log --sl", text, sizeof text);
    cr_assert_str_eq(text, "--slowest\n");
}

Test(rpcctl_words, let_large_replies_come, .timeout = 60)
{
    DESK(desk, "ipc");
    EXPECT_EXIT(&desk, 64 + RPCRT_RESOURCE_EXHAUSTED,
                RPCCTL(&desk, "call", "Echo", "reply_size:=5000000"));
    EXPECT_IN(desk.result.err, "; --reply-size-max BYTES lets more come\n");
    EXPECT_EXIT(&desk, 0,
                RPCCTL(&desk, "call", "Echo", "reply_size:=5000000",
                       "--reply-size-max", "8M"));
    EXPECT_EXIT(&desk, 2,
                RPCCTL(&desk, "call", "Echo", "--reply-size-max", "8X"));
    EXPECT_IN(desk.result.err, "a number of bytes like 65536, 64K or 2G");
}

static enum rpcrt_code
allow_more_metadata(struct rpcrt_server *server, void *)
{
    return rpcrt_http_enable(
        server, &(struct rpcrt_http_options){.metadata_size_max = 16 << 10});
}

/* The server repeats the request's metadata, which nearly fills 8 KiB, and adds to it. */
Test(rpcctl_words, suggest_no_flag_for_too_much_metadata, .timeout = 60)
{
    char header[8200];

    DESK(desk, NULL);
    bed_open_with(&desk.bed, "ipc", allow_more_metadata, NULL);
    cr_assert_eq(
        rpcrt_server_listen(desk.bed.server, "http://127.0.0.1:0", NULL),
        RPCRT_OK);
    desk.bed.address = rpcrt_server_address(desk.bed.server, 1);
    (void)snprintf(header, sizeof header, "probe-x: %08175d", 0);
    EXPECT_EXIT(&desk, 64 + RPCRT_RESOURCE_EXHAUSTED,
                RPCCTL(&desk, "call", "-H", header, "Pour",
                       "{\"steps\":[{\"lateHeader\":true,\"nReplies\":1}]}"));
    EXPECT_IN(desk.result.err, "the server sent more metadata");
    EXPECT_NOT_IN(desk.result.err, "--reply-size-max");
}
