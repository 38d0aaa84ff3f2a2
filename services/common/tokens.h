/*
 * Client token files. Each line describes one bearer token, of which only the
 * hash is stored:
 *
 *    # the access granted (words that the service defines), the token's
 *    # SHA-256, then optional service options and "until=2027-01-31" (valid
 *    # to the end of that day, UTC)
 *    merchant red 5e884898da28...1542d8
 *
 * The service interprets the words before and after the hash. A token that the
 * daemon itself sends has a separate file: see common_token_read().
 */
#ifndef SERVICES_COMMON_TOKENS_H
#define SERVICES_COMMON_TOKENS_H

#include "common/error.h"

#include <rpcrt/ctx.h>
#include <stdbool.h>
#include <stdint.h>

#define COMMON_TOKEN_WORDS_MAX 4u /* also spelt out in an error message */

struct common_auth_streams;
struct common_tokens;

/* The words of one line before the hash, and the options after it except
 * until=. */
struct common_token_line {
    const char *words[COMMON_TOKEN_WORDS_MAX];
    size_t n_words;
    const char *options[COMMON_TOKEN_WORDS_MAX];
    size_t n_options;
};

/* A callback that parses a line into `access`, which is zeroed. Returns NULL,
 * or an error message. The message must not quote the line, which might be a
 * token pasted into the wrong file. */
typedef const char *common_token_line_fn(const struct common_token_line *line,
                                         void *access);

/*
 * Load a token file. `line_fn` fills `access_size` bytes for each token.
 *
 * Returns OK, FAILED_PRECONDITION if the file can't be read or --strict rejects
 * its permissions, RESOURCE_EXHAUSTED, or INVALID_ARGUMENT if a line is
 * invalid, a token appears twice, or the file has no tokens or too many. Unless
 * memory ran out, the message names the file and any offending line.
 */
enum rpcrt_code common_tokens_load(const char *path,
                                   common_token_line_fn *line_fn,
                                   size_t access_size,
                                   struct common_error *ret_error,
                                   struct common_tokens **ret_tokens);
void common_tokens_free(struct common_tokens *tokens);

/* From now on, fail to read tokens from a named pipe. After the start it has no
 * writer, and opening it would wait for ever. */
void common_tokens_refuse_pipes(void);

/* Load the file of `tokens` again into a new set, for common_tokens_replace().
 * Returns the result of common_tokens_load(). */
enum rpcrt_code common_tokens_load_again(const struct common_tokens *tokens,
                                         struct common_error *ret_error,
                                         struct common_tokens **ret_fresh);

/* Replace the contents of `tokens` with those of `fresh`, and free `fresh`.
 * Other threads may call common_tokens_find() meanwhile. */
void common_tokens_replace(struct common_tokens *tokens,
                           struct common_tokens *fresh);

enum common_token_state {
    COMMON_TOKEN_KNOWN,
    COMMON_TOKEN_EXPIRED,
    COMMON_TOKEN_UNKNOWN
};

/* Look up a token, and if it is known and valid at `now_s` (seconds since
 * 1970), copy its access bytes to `ret_access`. Returns the token's state. The
 * lookup takes the same time for all unknown tokens of equal length. */
enum common_token_state common_tokens_find(struct common_tokens *tokens,
                                           const char *token, size_t size,
                                           int64_t now_s, void *ret_access);

/* Return true if `token` is valid at `now_s` and still grants exactly `access`,
 * as copied earlier by common_tokens_find(). */
bool common_tokens_grant(struct common_tokens *tokens, const char *token,
                         size_t size, int64_t now_s, const void *access);

/* Return true if any token expires after `from_s` and no later than `to_s`. */
bool common_tokens_expire_between(struct common_tokens *tokens, int64_t from_s,
                                  int64_t to_s);

/* Return the list of open streams that were authenticated with these tokens. */
struct common_auth_streams *common_tokens_streams(struct common_tokens *tokens);

/* The services that need no token, for struct rpcrt_auth: health and
 * reflection. */
extern const char *const common_open_methods[];

/* Read a token to send to another server from the first line of a file. Returns
 * OK, FAILED_PRECONDITION if the file can't be read or --strict rejects its
 * permissions, or INVALID_ARGUMENT if the line isn't a token that fits in
 * `size` bytes. */
enum rpcrt_code common_token_read(const char *path, char *ret_token,
                                  size_t size, struct common_error *ret_error);

#endif
