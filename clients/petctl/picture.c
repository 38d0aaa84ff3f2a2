/*
 * petctl picture: download, upload or remove a pet's picture.
 */
#include "petctl/petctl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The shop's limit for a picture, in bytes. */
#define PICTURE_SIZE_MAX (1u << 20)
/* The largest file that is sent, because another shop may take more. */
#define SENT_SIZE_MAX (3u << 20)

static bool remove_picture;

static int
show(struct cli *cli, const char *pet_id)
{
    Petstore__V1__GetPictureRequest request =
        PETSTORE__V1__GET_PICTURE_REQUEST__INIT;
    const Petstore__V1__GetPictureReply *reply = NULL;

    request.pet_id = pet_id;
    if (petstore_get_picture(cli->call, &request, &reply) != RPCRT_OK) {
        return cli_call_failed(cli);
    }
    if (cli->json) {
        output_json_begin();
        output_json_text("content_type", reply->content_type);
        output_json_name("data");
        output_base64(stdout, reply->data.data, reply->data.len);
        output_json_text("tag", reply->tag);
        output_json_end_line();
    } else {
        (void)fwrite(reply->data.data, 1, reply->data.len, stdout);
    }
    return 0;
}

/* Upload `file` as the pet's picture, or remove the picture if `file` is empty.
 * Returns the exit code. */
static int
change(struct cli *cli, const char *pet_id, const struct cli_bytes *file)
{
    Petstore__V1__SetPictureRequest request =
        PETSTORE__V1__SET_PICTURE_REQUEST__INIT;
    int exit_code = 0;

    request.pet_id = pet_id;
    request.data = (ProtobufCBinaryData){file->size, file->data};
    return cli_call(cli, PETCTL_METHOD(SET_PICTURE), &request.base,
                    &exit_code) == NULL
               ? exit_code
               : cli_done(cli, "%s %s", pet_id,
                          file->size > 0 ? "has a new picture"
                                         : "is drawn again");
}

static bool
file_load(const struct cli *cli, const char *path, struct cli_bytes *ret_file)
{
    struct stat info;

    if (strcmp(path, "-") != 0 && stat(path, &info) == 0 &&
        info.st_size > SENT_SIZE_MAX) {
        (void)cli_fail(cli,
                       "%s: the picture has %zu bytes; the limit is %u. The "
                       "staff's page scales photos down",
                       path, (size_t)info.st_size, PICTURE_SIZE_MAX);
        return false;
    }
    if (!cli_input(cli, path, SENT_SIZE_MAX, ret_file)) {
        return false;
    }
    if (ret_file->size == 0) {
        (void)cli_fail(cli, "%s: is empty", path);
        free(ret_file->data);
        return false;
    }
    return true;
}

static int
run(struct cli *cli)
{
    const char *pet_id = petctl_trim(cli->argv[0]);
    struct cli_bytes file = {NULL, 0};
    int exit_code = 0;

    if (remove_picture && cli->argc == 2) {
        return cli_usage(cli, "either a FILE or --remove");
    }
    if (cli->argc == 2 && !file_load(cli, cli->argv[1], &file)) {
        return CLI_EXIT_FAILED;
    }
    if (!remove_picture && cli->argc == 1) {
        cli->token_file = NULL; /* downloading needs no session */
        cli->sends_secrets = false;
    }
    if (cli_connect(cli, &exit_code)) {
        exit_code = remove_picture || cli->argc == 2
                        ? change(cli, pet_id, &file)
                        : show(cli, pet_id);
    }
    free(file.data);
    return exit_code;
}

static const struct rpcrt__flag flags[] = {
    {"remove", NULL, "Remove the uploaded picture (staff).", RPCRT__FLAG_SWITCH,
     .target = &remove_picture}};

static const char help[] =
    "Writes the picture to standard output: petctl picture cat-miso "
    ">miso.svg.\n"
    "Staff can upload a PNG or JPEG: give its FILE, or - for standard input.";

const struct cli_command command_picture = CLI_COMMAND(
    "picture", "PET [FILE]", "download a picture, or upload one (staff)",
    .help = help, CLI_FLAGS(flags), .run = run);
