/*
 * Creates access tokens offline, with the hash for a server's token file. The
 * tool must be linked with libsodium.
 */
#ifndef CLIENTS_LIB_TOKEN_H
#define CLIENTS_LIB_TOKEN_H

#include "lib/cli.h"

#include <sodium.h>
#include <string.h>

struct cli_token {
    char text[64]; /* the secret token, for the client */
    /* the token's SHA-256 in hexadecimal, for the server's token file */
    char hash[2 * crypto_hash_sha256_BYTES + 1];
};

/* Create a random token, which the caller wipes with sodium_memzero(). Returns
 * false, after printing the error, if there is no source of random numbers. */
static inline bool
cli_token_make(const struct cli *cli, struct cli_token *ret_token)
{
    uint8_t secret[32];
    uint8_t hash[crypto_hash_sha256_BYTES];

    if (sodium_init() < 0) {
        (void)cli_fail(cli, "can't get random numbers from the kernel");
        return false;
    }
    randombytes_buf(secret, sizeof(secret));
    (void)sodium_bin2base64(ret_token->text, sizeof(ret_token->text), secret,
                            sizeof(secret),
                            sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    (void)crypto_hash_sha256(hash, (const uint8_t *)ret_token->text,
                             strlen(ret_token->text));
    (void)sodium_bin2hex(ret_token->hash, sizeof(ret_token->hash), hash,
                         sizeof(hash));
    sodium_memzero(secret, sizeof(secret));
    return true;
}

#endif
