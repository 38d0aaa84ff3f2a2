/* Make a call. The handles are freed also when an exception is thrown. */
#include "notes.client.h"
#include <rpcrt/rpcrt.hpp>
#include <stdexcept>
#include <string>

std::string
read_note(const char *address, const char *title)
{
    rpcrt::channel channel;
    rpcrt::call call;
    Query request = QUERY__INIT;
    const Note *reply;

    if (rpcrt_channel_new(address, nullptr, channel.out()) != RPCRT_OK ||
        rpcrt_call_new(channel, 2000, call.out()) != RPCRT_OK) {
        throw std::runtime_error(rpcrt_last_error());
    }
    request.title = title;
    if (notes_get(call, &request, &reply) != RPCRT_OK) {
        throw std::runtime_error(rpcrt_call_message(call));
    }
    return reply->text;
}
