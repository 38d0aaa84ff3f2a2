/*
 * Files of certificates and keys: what is taken ends with a zero byte, and what is
 * refused names the file. The first byte says what the file should be.
 */
#define _GNU_SOURCE /* memfd_create() */
#include "fuzz/as_file.h"
#include "tls/x509/pem.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rpcrt__error error = {.text = ""};
    struct rpcrt__pem pem;
    char path[AS_FILE_PATH_SIZE];
    int fd;

    if (size == 0) {
        return 0;
    }
    fd = as_file(data + 1, size - 1, path);
    if (rpcrt__pem_read((enum rpcrt__pem_kind)(data[0] % 3), path, NULL, &error,
                        &pem) == RPCRT_OK) {
        if (pem.size == 0 || strlen((const char *)pem.text) + 1 != pem.size) {
            abort();
        }
        rpcrt__pem_wipe(&pem);
    } else if (strstr(error.text, path) == NULL) {
        abort();
    }
    (void)close(fd);
    return 0;
}
