/*
 * Starting the daemons behind the tools: see front.h.
 */
#include "clients/front.h"

#include "support/daemon_fixture.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

static const char *
path_write(const char *before, const struct front *front, const char *name,
           char ret_path[FRONT_PATH_SIZE])
{
    int length = snprintf(ret_path, FRONT_PATH_SIZE, "%s%s/%s", before,
                          front->folder, name);

    cr_assert(length > 0 && (size_t)length < FRONT_PATH_SIZE);
    return ret_path;
}

const char *
front_path(const struct front *front, const char *name,
           char ret_path[FRONT_PATH_SIZE])
{
    return path_write("", front, name, ret_path);
}

const char *
front_at(const struct front *front, const char *name,
         char ret_path[FRONT_PATH_SIZE])
{
    return path_write("@", front, name, ret_path);
}

void
front_write(const struct front *front, const char *name, const char *text)
{
    char path[FRONT_PATH_SIZE];

    daemon_file_write(front_path(front, name, path), text);
}

int
front_run(struct front *front, const char *variable, const char *input,
          const char *const *words)
{
    daemon_run(variable, words, input, &front->result);
    return front->result.exit_code;
}

void
front_member(const char *json, const char *name, char *ret_value, size_t size)
{
    char mark[64];
    const char *begin;
    size_t length;

    (void)snprintf(mark, sizeof(mark), "\"%s\":\"", name);
    begin = strstr(json, mark);
    cr_assert_not_null(begin, "no %s in %s", mark, json);
    begin += strlen(mark);
    length = strcspn(begin, "\"");
    cr_assert_lt(length, size);
    memcpy(ret_value, begin, length);
    ret_value[length] = '\0';
}

void
front_folder(struct front *front)
{
    char path[FRONT_PATH_SIZE];

    *front = (struct front){.has_shop = false};
    daemon_folder_make(front->folder);
    (void)setenv("PETCTL_SESSION_FILE", front_path(front, "session", path), 1);
}

/* The token that was printed last goes into one file, and its line to others.
 */
static void
token_keep(struct front *front, const char *name, char lines[600])
{
    char token[64];
    char line[256];
    size_t length = strlen(lines);

    cr_assert_eq(sscanf(front->result.out, "%63s %255[^\n]", token, line), 2);
    front_write(front, name, token);
    cr_assert_lt((size_t)snprintf(lines + length, 600 - length, "%s\n", line),
                 600 - length);
}

/* Tokens of the key-value store, one a service. */
static void
kv_tokens_make(struct front *front)
{
    static const char *const services[] = {"payment", "petstore"};
    char lines[600] = "";
    char name[32];
    size_t i;

    for (i = 0; i < 2; i++) {
        const char *const words[] = {"token", "new", services[i], NULL};

        EXPECT_EXIT(front, 0, front_run(front, "KVCTL", NULL, words));
        (void)snprintf(name, sizeof(name), "kv-%s", services[i]);
        token_keep(front, name, lines);
    }
    EXPECT_EXIT(front, 0, KVCTL(front, "token", "new", "keeper", "--operator"));
    token_keep(front, "kv-keeper", lines);
    front_write(front, "kv-tokens", lines);
}

/* Tokens and secrets as the tools make them. */
static void
files_make(struct front *front)
{
    char lines[600] = "";

    kv_tokens_make(front);
    EXPECT_EXIT(front, 0, PAYCTL(front, "token", "new", "operator", "owner"));
    token_keep(front, "operator", lines);
    EXPECT_EXIT(front, 0,
                PAYCTL(front, "token", "new", "merchant", "shop", "--until",
                       "2099-12-31"));
    token_keep(front, "merchant", lines);
    front_write(front, "tokens", lines);
    EXPECT_EXIT(front, 0, PAYCTL(front, "secret", "new", "first"));
    front_write(front, "secrets", front->result.out);
    front_write(front, "staff", "sam keeper-of-the-keys\n");
    front_write(front, "sam", "keeper-of-the-keys\n");
    front_write(front, "good.card", FRONT_GOOD_CARD "\n");
    front_write(front, "poor.card", FRONT_POOR_CARD "\n");
    front_write(front, "wrong.card", FRONT_WRONG_CARD "\n");
    front_write(front, "unknown.card", "5555555555554444\n");
}

bool
front_store(struct front *front, const char *const *flags)
{
    char listen[FRONT_PATH_SIZE];
    char log[FRONT_PATH_SIZE];
    const struct daemon_options options = {.log =
                                               front_path(front, "log", log)};
    const char *arguments[16] = {"--no-auth", "--listen", listen};
    size_t n = 3;

    (void)path_write("ipc://", front, "kv.socket", listen);
    for (; *flags != NULL; flags++) {
        cr_assert_lt(n, 15);
        arguments[n++] = *flags;
    }
    if (!daemon_start(&front->kvd, "KVD", arguments, &options)) {
        front->kvd.pid = 0;
        return false;
    }
    (void)setenv("KVCTL_ADDRESS", front->kvd.address, 1);
    return true;
}

void
front_open(struct front *front, bool with_shop)
{
    const char *folder = front->folder;
    struct daemon_fixture kv = {.folder = folder};
    struct daemon_fixture payment = {.folder = folder,
                                     .kv = front->kvd.address};
    struct daemon_fixture shop = {.folder = folder,
                                  .kv = front->kvd.address,
                                  .payment = front->paymentd.address};
    char token[FRONT_PATH_SIZE];

    front_folder(front);
    files_make(front);
    daemon_fixture_flag(&kv, "--listen", "ipc://%s/kv.socket", folder);
    daemon_fixture_flag(&kv, "--engine", "memory");
    daemon_fixture_kv(&kv, &front->kvd);
    daemon_fixture_flag(&payment, "--listen", "ipc://%s/pay.socket", folder);
    daemon_fixture_switch(&payment, "--insecure-plaintext");
    daemon_fixture_payment(&payment, &front->paymentd);
    (void)setenv("PAYCTL_ADDRESS", front->paymentd.address, 1);
    (void)setenv("PAYCTL_TOKEN_FILE", front_path(front, "operator", token), 1);
    front->has_shop = with_shop;
    if (with_shop) {
        daemon_fixture_flag(&shop, "--listen", "ipc://%s/shop.socket", folder);
        daemon_fixture_shop(&shop, &front->petstored);
        (void)setenv("PETCTL_ADDRESS", front->petstored.address, 1);
    }
}

void
front_close(struct front *front)
{
    if (front->has_shop) {
        cr_assert_eq(daemon_end(&front->petstored, SIGTERM), 0);
    }
    if (front->paymentd.pid != 0) {
        cr_assert_eq(daemon_end(&front->paymentd, SIGTERM), 0);
    }
    if (front->kvd.pid != 0) {
        cr_assert_eq(daemon_end(&front->kvd, SIGTERM), 0);
    }
    daemon_folder_remove(front->folder);
}

void
front_login_staff(struct front *front)
{
    char password[FRONT_PATH_SIZE];

    EXPECT_EXIT(front, 0,
                PETCTL(front, "login", "sam", "--password-file",
                       front_path(front, "sam", password)));
}
