/*
 * The parts of the library's error messages that code searches for, because no code, origin
 * or reason tells it the cause. Writer and reader share each constant. Inside the library,
 * use enum rpcrt__error_cause wherever it reaches the reader.
 */
#ifndef RPCRT_TEXT_PHRASES_H
#define RPCRT_TEXT_PHRASES_H

/* -- sent to other processes ----------------------------------------------- */

/* Never reword these: the reader may have another version. Don't replace one with an
 * ErrorInfo's reason on RESOURCE_EXHAUSTED or ABORTED either, because clients take such an
 * error as proof that the call has done nothing. */

/* A server has too many calls, so a channel pauses its health check to make room. */
#define RPCRT__SAYS_SESSION_FULL "(session_calls_max)"
#define RPCRT__SAYS_SERVER_FULL "(server_calls_max)"

#define RPCRT__SAYS_TIMED_OUT "the deadline passed at the server"
#define RPCRT__SAYS_CLIENT_TAKES ", the client takes "
#define RPCRT__SAYS_UNKNOWN_FIELD "unknown field"

/* These begin their messages. */
#define RPCRT__SAYS_NO_METHOD "the server has no method "
#define RPCRT__SAYS_NO_TOKEN "no token"
#define RPCRT__SAYS_OTHER_ORIGIN "pages of"

/* The errors of the actors' service Node. */
#define RPCRT__SAYS_NOT_A_MEMBER "processes of the system '"
#define RPCRT__SAYS_NOT_THE_HOST "another process has the receiver"
#define RPCRT__SAYS_MAILBOX_IS_FULL                                            \
    "the mailbox is full (mailbox_max, mailbox_bytes_max)"

/* -- read by a wrapped logger ---------------------------------------------- */

/* A refusal has no context, so a logger that a program wraps gets only its record. */
#define RPCRT__SAYS_SHUTTING_DOWN "the server is shutting down"

/* -- a channel's own errors ------------------------------------------------ */

/* The tools see these through the public API, and add the name of the flag that helps. */

#define RPCRT__SAYS_NEEDS_CERTIFICATES "needs certificates"
#define RPCRT__SAYS_UNTRUSTED "is signed by no authority in "
#define RPCRT__SAYS_NO_CLIENT_CERTIFICATE                                      \
    "client certificate, and none is configured"
#define RPCRT__SAYS_PLAINTEXT_LEAVES "plain text would leave this machine"
#define RPCRT__SAYS_PLAINTEXT_INDIRECT                                         \
    "plaintext_here allows no proxy and no connect_socket without TLS"
#define RPCRT__SAYS_OTHER_AUTHORITY "may need another authority"
#define RPCRT__SAYS_SERVER_TAKES ", the server takes "
#define RPCRT__SAYS_BAD_ANSWER "the server's answer: "
/* The ends of messages that name the option which is too small. */
#define RPCRT__SAYS_MESSAGE_LIMIT "message_size_max)"
#define RPCRT__SAYS_ARENA_LIMIT "arena_size_max)"

#endif
