/*
 * The parts of the services' error messages that tools and pages search for. Never reword
 * them: the reader may have another version. The library doesn't use this file. It is here
 * because services and clients share no other folder.
 */
#ifndef RPCRT_TEXT_SERVICE_PHRASES_H
#define RPCRT_TEXT_SERVICE_PHRASES_H

/* A service's store is full. The shop's page tells a customer that nothing was charged only
 * if it finds the first without the second. */
#define COMMON_SAYS_NO_ROOM "no room"
#define COMMON_SAYS_MAY_BE_DONE "may have been done"

#define KVS_SAYS_TOO_MANY_TO_DELETE "to delete at once"
/* The whole message of a member that knows no leader. */
#define KVS_SAYS_NO_LEADER "this member does not lead"
/* A member has stopped, because the others lack an entry. */
#define KVS_SAYS_COMMITTED_HERE "is committed here"

#define PAY_SAYS_NO_MERCHANT "merchant: not the name of one"

#endif
