/*
 * A payment service for level 3, over HTTP/1.1 and JSON, with Jansson: payment PORT
 *
 * Each connection has a thread, and one lock guards the bank, which is in memory. A token
 * is the name of its merchant, or "operator", who issues cards.
 */
#include <arpa/inet.h>
#include <jansson.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define BODY_SIZE_MAX (1 << 20)
#define MINOR_MAX 1000000000000000LL
#define WEEK_MS 604800000LL
#define N_DIGITS 16

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *cards;    /* by number */
static json_t *payments; /* by id */
static json_t *card_of;  /* by a payment's id */
static json_t *earned;   /* by merchant, then by currency */
static json_t *done;     /* by merchant, then by idempotency key */

/* -- JSON ------------------------------------------------------------------ */

/* Stop without memory: a restart is better than half a payment. */
static void *
allocate(size_t size)
{
    void *block = malloc(size);

    if (block == NULL) {
        abort();
    }
    return block;
}

/* JSON leaves out an empty string. */
static const char *
text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

/* JSON leaves out a zero, and has a 64-bit number as a string. */
static json_int_t
number_of(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);

    return json_is_string(value) ? strtoll(json_string_value(value), NULL, 10)
                                 : json_integer_value(value);
}

static void
add_to(json_t *object, const char *name, json_int_t amount)
{
    json_object_set_new(object, name,
                        json_sprintf("%lld", number_of(object, name) + amount));
}

/* Return the object `name` in `parent`, and create it if there is none. */
static json_t *
child_of(json_t *parent, const char *name)
{
    if (json_object_get(parent, name) == NULL) {
        json_object_set_new(parent, name, json_object());
    }
    return json_object_get(parent, name);
}

/* Return an error. `reason` is a name from payment.v1.Reason, or "". */
static json_t *
refusal(const char *code, const char *reason)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char info[64] = "", base64[96] = "";
    /* A google.rpc.ErrorInfo: field 1 is the reason, and field 2 the domain. */
    int size = snprintf(info, sizeof(info), "\012%c%s\022\012payment.v1",
                        (int)strlen(reason), reason);

    if (*reason == '\0') {
        return json_pack("{ss}", "code", code);
    }
    for (int bit = 0; bit < 8 * size; bit += 6) {
        int pair = info[bit / 8] << 8 | info[bit / 8 + 1];

        base64[bit / 6] = alphabet[pair >> (10 - bit % 8) & 63];
    }
    return json_pack("{ss ss s[{ss ss}]}", "code", code, "message", reason,
                     "details", "type", "google.rpc.ErrorInfo", "value",
                     base64);
}

/* -- cards ----------------------------------------------------------------- */

/* Copy the digits of the request's card, and check them by Luhn's rule. */
static bool
read_digits(const json_t *request, char digits[static N_DIGITS + 1])
{
    const char *text = text_of(json_object_get(request, "card"), "number");
    int n = 0, sum = 0;

    for (; *text != '\0'; text++) {
        if (*text >= '0' && *text <= '9' && n < N_DIGITS) {
            int value = (*text - '0') * (2 - n % 2);

            sum += value / 10 + value % 10;
            digits[n++] = *text;
        } else if (*text != ' ' && *text != '-') {
            return false;
        }
    }
    digits[n] = '\0';
    return n == N_DIGITS && sum % 10 == 0 && strchr("45", digits[0]) != NULL;
}

static json_t *
check_card_and_money(const json_t *request, const json_t *money,
                     char digits[static N_DIGITS + 1])
{
    json_int_t minor = number_of(money, "minor");

    if (!read_digits(request, digits)) {
        return refusal("invalid_argument", "CARD_NUMBER_INVALID");
    }
    return minor > 0 && minor <= MINOR_MAX
               ? NULL
               : refusal("invalid_argument", "AMOUNT_INVALID");
}

static json_t *
shown(const char *digits)
{
    return json_pack("{ss ss}", "cardLast4", digits + N_DIGITS - 4,
                     "cardScheme", digits[0] == '4' ? "visa" : "mastercard");
}

static json_t *
issue_card(const char *caller, json_t *request)
{
    json_t *balance = json_object_get(request, "balance");
    char digits[N_DIGITS + 1];
    json_t *reply = check_card_and_money(request, balance, digits);
    json_t *card;

    if (reply != NULL) {
        return reply;
    }
    if (strcmp(caller, "operator") != 0) {
        return refusal("permission_denied", "");
    }
    if (json_object_get(cards, digits) != NULL) {
        return refusal("already_exists", "CARD_EXISTS");
    }
    card = child_of(cards, digits);
    json_object_update(card, json_object_get(request, "card"));
    json_object_update(card, balance);
    reply = shown(digits);
    json_object_set(reply, "balance", balance);
    return reply;
}

/* An account has a `currency`, and the amounts `minor` and `held`. */
static json_t *
balance_of(const json_t *account)
{
    static const char *const names[] = {"posted", "held", "available"};
    json_int_t posted = number_of(account, "minor");
    json_int_t held = number_of(account, "held");
    const json_int_t amounts[] = {posted, held, posted - held};
    json_t *balance = json_object();

    for (int i = 0; i < 3; i++) {
        json_t *money = child_of(balance, names[i]);

        json_object_set(money, "currency",
                        json_object_get(account, "currency"));
        add_to(money, "minor", amounts[i]);
    }
    return balance;
}

static json_t *
get_balance(const char *caller, json_t *request)
{
    const char *merchant = text_of(request, "merchant"), *currency;
    char digits[N_DIGITS + 1];
    json_t *account, *balances;

    if (json_object_get(request, "card") == NULL) {
        json_t *accounts = child_of(earned, *merchant ? merchant : caller);

        balances = json_array();
        json_object_foreach(accounts, currency, account)
        {
            json_array_append_new(balances, balance_of(account));
        }
        return json_pack("{so}", "balances", balances);
    }
    if (strcmp(caller, "operator") != 0) {
        return refusal("permission_denied", "");
    }
    if (!read_digits(request, digits)) {
        return refusal("invalid_argument", "CARD_NUMBER_INVALID");
    }
    account = json_object_get(cards, digits);
    return account != NULL
               ? json_pack("{s[o]}", "balances", balance_of(account))
               : refusal("not_found", "CARD_UNKNOWN");
}

/* -- payments -------------------------------------------------------------- */

static json_t *
record_payment(const char *caller, const char *state, const char *key)
{
    json_int_t now_ms = time(NULL) * 1000LL;
    char id[33];
    json_t *payment;

    snprintf(id, sizeof(id), "%032zx", json_object_size(payments) + 1);
    payment = json_pack("{ss ss ss ss}", "id", id, "merchant", caller, "state",
                        state, "authorizeKey", key);
    add_to(payment, "createdAtMs", now_ms);
    add_to(payment, "expiresAtMs", now_ms + WEEK_MS);
    json_object_set_new(payments, id, payment);
    return payment;
}

static json_t *
find_payment(const char *caller, const json_t *request)
{
    const json_t *attempt = json_object_get(json_object_get(done, caller),
                                            text_of(request, "authorizeKey"));
    json_t *payment =
        attempt != NULL
            ? json_object_get(json_object_get(attempt, "reply"), "payment")
            : json_object_get(payments, text_of(request, "paymentId"));

    return strcmp(text_of(payment, "merchant"), caller) == 0 ? payment : NULL;
}

static bool
is_in_state(const json_t *payment, const char *state)
{
    return strcmp(text_of(payment, "state"), state) == 0;
}

static json_t *
authorize(const char *caller, json_t *request)
{
    const json_t *given = json_object_get(request, "card");
    json_t *amount = json_object_get(request, "amount");
    char digits[N_DIGITS + 1];
    json_t *error = check_card_and_money(request, amount, digits);
    json_t *card, *payment;

    if (error != NULL) {
        return error;
    }
    card = json_object_get(cards, digits);
    if (card == NULL) {
        return refusal("failed_precondition", "CARD_UNKNOWN");
    }
    if (number_of(card, "expiryMonth") != number_of(given, "expiryMonth") ||
        number_of(card, "expiryYear") != number_of(given, "expiryYear")) {
        return refusal("failed_precondition", "CARD_EXPIRY_WRONG");
    }
    if (strcmp(text_of(card, "currency"), text_of(amount, "currency")) != 0) {
        return refusal("failed_precondition", "CURRENCY_WRONG");
    }
    if (number_of(amount, "minor") >
        number_of(card, "minor") - number_of(card, "held")) {
        return refusal("failed_precondition", "INSUFFICIENT_FUNDS");
    }
    add_to(card, "held", number_of(amount, "minor"));
    payment = record_payment(caller, "AUTHORIZED",
                             text_of(request, "idempotencyKey"));
    json_object_update_new(payment, shown(digits));
    json_object_update_new(payment,
                           json_pack("{sO ss}", "amount", amount, "reference",
                                     text_of(request, "reference")));
    json_object_set(card_of, text_of(payment, "id"), card);
    return json_pack("{sO}", "payment", payment);
}

static json_int_t
held_for(const json_t *payment)
{
    return number_of(json_object_get(payment, "amount"), "minor");
}

/* End the payment's hold, and return its card. */
static json_t *
release(json_t *payment, const char *state)
{
    json_t *card = json_object_get(card_of, text_of(payment, "id"));

    add_to(card, "held", -held_for(payment));
    json_object_set_new(payment, "state", json_string(state));
    return card;
}

static json_t *
capture(const char *caller, json_t *request)
{
    json_t *payment = find_payment(caller, request), *card, *account;
    json_int_t minor = json_is_true(json_object_get(request, "all"))
                           ? held_for(payment)
                           : number_of(request, "minor");

    if (payment == NULL) {
        return refusal("not_found", "PAYMENT_UNKNOWN");
    }
    if (!is_in_state(payment, "AUTHORIZED")) {
        return refusal("failed_precondition", is_in_state(payment, "VOIDED")
                                                  ? "PAYMENT_VOIDED"
                                                  : "PAYMENT_CAPTURED");
    }
    if (minor <= 0 || minor > held_for(payment)) {
        return refusal("failed_precondition", "AMOUNT_TOO_LARGE");
    }
    card = release(payment, "CAPTURED");
    account = child_of(child_of(earned, caller), text_of(card, "currency"));
    json_object_set(account, "currency", json_object_get(card, "currency"));
    add_to(card, "minor", -minor);
    add_to(account, "minor", minor);
    add_to(payment, "capturedMinor", minor);
    return json_pack("{sO}", "payment", payment);
}

static json_t *
void_payment(const char *caller, json_t *request)
{
    const char *key = text_of(request, "authorizeKey");
    json_t *attempts = child_of(done, caller), *payment;

    /* This Void has overtaken its Authorize, which must then be refused. */
    if (*key != '\0' && json_object_get(attempts, key) == NULL) {
        json_object_set_new(attempts, key,
                            json_pack("{s{sO}}", "reply", "payment",
                                      record_payment(caller, "VOIDED", key)));
    }
    payment = find_payment(caller, request);
    if (payment == NULL) {
        return refusal("not_found", "PAYMENT_UNKNOWN");
    }
    if (is_in_state(payment, "CAPTURED")) {
        return refusal("failed_precondition", "PAYMENT_CAPTURED");
    }
    if (is_in_state(payment, "AUTHORIZED")) {
        release(payment, "VOIDED");
    }
    return json_pack("{sO}", "payment", payment);
}

/* -- calls ----------------------------------------------------------------- */

typedef json_t *method_fn(const char *caller, json_t *request);

/* Run the method, or repeat its reply if the idempotency key was used before. */
static json_t *
run_once(method_fn *method, const char *caller, json_t *request)
{
    const char *key = text_of(request, "idempotencyKey");
    json_t *attempts = child_of(done, caller), *first, *reply;

    if (*key == '\0') {
        return refusal("invalid_argument", "");
    }
    if (json_object_get(attempts, key) == NULL) {
        reply = method(caller, request);
        json_object_set_new(
            attempts, key,
            json_pack("{sO so}", "request", request, "reply", reply));
    }
    first = json_object_get(json_object_get(attempts, key), "request");
    reply = json_object_get(json_object_get(attempts, key), "reply");
    if (first != NULL && !json_equal(first, request)) {
        return refusal("already_exists", "IDEMPOTENCY_KEY_REUSED");
    }
    if (method == authorize &&
        is_in_state(json_object_get(reply, "payment"), "VOIDED")) {
        return refusal("failed_precondition", "PAYMENT_VOIDED");
    }
    return json_incref(reply);
}

static json_t *
dispatch(const char *name, const char *caller, json_t *request)
{
    static const struct {
        const char *name;
        method_fn *run;
    } changes[] = {{"IssueCard", issue_card},
                   {"Authorize", authorize},
                   {"Capture", capture},
                   {"Void", void_payment}};

    if (*caller == '\0') {
        return refusal("unauthenticated", "");
    }
    if (!json_is_object(request)) {
        return refusal("invalid_argument", "");
    }
    if (strcmp(name, "GetBalance") == 0) {
        return get_balance(caller, request);
    }
    /* One key for two methods is a reuse, even with equal fields. */
    json_object_set_new(request, "method", json_string(name));
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        if (strcmp(name, changes[i].name) == 0) {
            return run_once(changes[i].run, caller, request);
        }
    }
    return refusal("unimplemented", "");
}

/* Answer one request. Return false if the connection has ended. */
static bool
serve_request(FILE *in)
{
    char line[8192], method[64] = "", caller[256] = "", *body, *text;
    size_t size = 0;
    json_t *request, *reply;
    bool is_sent;
    int status;

    while (fgets(line, sizeof(line), in) != NULL && line[0] != '\r') {
        if (strncasecmp(line, "content-length:", 15) == 0) {
            size = strtoul(line + 15, NULL, 10);
        } else if (strncasecmp(line, "authorization:", 14) == 0) {
            sscanf(line + 14, " Bearer %255[!-~]", caller);
        } else {
            sscanf(line, "POST /payment.v1.Payment/%63[A-Za-z]", method);
        }
    }
    if (feof(in) || ferror(in) || size > BODY_SIZE_MAX) {
        return false;
    }
    body = allocate(size + 1);
    size = fread(body, 1, size, in);
    pthread_mutex_lock(&lock);
    request = json_loadb(body, size, 0, NULL);
    reply = dispatch(method, caller, request);
    status = json_object_get(reply, "code") != NULL ? 400 : 200;
    text = json_dumps(reply, JSON_COMPACT);
    json_decref(request);
    json_decref(reply);
    pthread_mutex_unlock(&lock);
    is_sent = dprintf(fileno(in),
                      "HTTP/1.1 %d \r\ncontent-type: application/json\r\n"
                      "content-length: %zu\r\n\r\n%s",
                      status, strlen(text), text) > 0;
    free(text);
    free(body);
    return is_sent;
}

static void *
serve_connection(void *in)
{
    while (serve_request(in)) {
    }
    fclose(in);
    return NULL;
}

int
main(int argc, char **argv)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
        .sin_port = htons(argc > 1 ? (uint16_t)strtoul(argv[1], NULL, 10) : 0)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    signal(SIGPIPE, SIG_IGN);
    json_set_alloc_funcs(allocate, free);
    cards = json_object();
    payments = json_object();
    card_of = json_object();
    earned = json_object();
    done = json_object();
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, size) != 0 ||
        listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &size) != 0) {
        perror("payment: can't listen");
        return 1;
    }
    fprintf(stderr, "payment: listening on connect://127.0.0.1:%d\n",
            ntohs(address.sin_port));
    for (;;) {
        FILE *in = fdopen(accept(listener, NULL, NULL), "r");
        pthread_t thread;

        if (in == NULL) {
            perror("payment: can't accept a connection");
        } else if (pthread_create(&thread, NULL, serve_connection, in) == 0) {
            pthread_detach(thread);
        } else {
            fclose(in);
        }
    }
}
