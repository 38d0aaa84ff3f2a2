#include "client/warn.h"

#include "core/error.h"
#include "core/hash.h"
#include "net/warn.h"
#include <stdatomic.h>
#include <string.h>

void
rpcrt__warn_once(const char *format, ...)
{
    static const struct rpcrt__hash_key key;
    static atomic_uint printed[32]; /* hashes; 0 marks a free slot */
    char text[RPCRT_TEXT_SIZE];
    unsigned hash;
    va_list args;

    va_start(args, format);
    (void)rpcrt__text_format(text, sizeof text, format, args);
    va_end(args);
    hash = (unsigned)rpcrt__hash(&key, text, strlen(text)) | 1u;
    for (size_t i = 0; i < sizeof printed / sizeof printed[0]; i++) {
        unsigned found = 0;

        if (atomic_compare_exchange_strong(&printed[i], &found, hash)) {
            rpcrt__warn(text);
        }
        if (found == 0 || found == hash) {
            return;
        }
    }
}
