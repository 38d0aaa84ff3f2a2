/*
 * gRPC C++ tuned for speed: the minimal stack, completion queues with one thread a side, and
 * messages in arenas. The generated code of any service fits.
 */
#ifndef BENCH_TUNED_GRPC_H
#define BENCH_TUNED_GRPC_H

#include "bench/subject.h"

#include <chrono>
#include <cstring>
#include <fstream>
#include <functional>
#include <google/protobuf/arena.h>
#include <grpcpp/grpcpp.h>
#include <iterator>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace tuned
{

/* -- connections: by TLS if a subject's name has "-tls" ---------------------- */

inline bool
uses_tls(const struct subject_args *args)
{
    return strstr(args->name, "-tls") != nullptr;
}

inline std::string
read_pem(const char *name)
{
    std::ifstream file(std::string("build/bench/certs/") + name);

    return std::string(std::istreambuf_iterator<char>(file), {});
}

/* Start a server on a free port. With `ret_queue`, it gets a completion queue. */
inline std::unique_ptr<grpc::Server>
listen(const struct subject_args *args, grpc::Service *service, int *ret_port,
       std::unique_ptr<grpc::ServerCompletionQueue> *ret_queue = nullptr)
{
    auto credentials = grpc::InsecureServerCredentials();
    grpc::ServerBuilder builder;

    if (uses_tls(args)) {
        grpc::SslServerCredentialsOptions options;

        options.pem_key_cert_pairs.push_back(
            {read_pem("server.key"), read_pem("server.pem")});
        credentials = grpc::SslServerCredentials(options);
    }
    builder.AddChannelArgument(GRPC_ARG_MINIMAL_STACK, 1);
    builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
    builder.AddListeningPort("127.0.0.1:0", credentials, ret_port);
    builder.RegisterService(service);
    if (ret_queue != nullptr) {
        *ret_queue = builder.AddCompletionQueue();
    }
    auto server = builder.BuildAndStart();
    if (server == nullptr || *ret_port == 0) {
        subject_fail("grpc: can't listen");
    }
    return server;
}

/* Be a subject's server with the synchronous API. */
template <class Service>
void
serve(const struct subject_args *args)
{
    Service service;
    int port = 0;
    auto server = listen(args, &service, &port);

    subject_serve(static_cast<unsigned>(port));
    server->Shutdown(std::chrono::system_clock::now());
}

/* Make a channel with a connection of its own. */
inline std::shared_ptr<grpc::Channel>
connect(const struct subject_args *args)
{
    auto credentials = grpc::InsecureChannelCredentials();
    grpc::ChannelArguments arguments;

    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
    if (uses_tls(args)) {
        grpc::SslCredentialsOptions options;

        options.pem_root_certs = read_pem("ca.pem");
        credentials = grpc::SslCredentials(options);
        arguments.SetSslTargetNameOverride("localhost");
    }
    return grpc::CreateCustomChannel(
        "ipv4:127.0.0.1:" + std::to_string(args->port), credentials, arguments);
}

inline void
must(const grpc::Status &status)
{
    if (!status.ok()) {
        subject_fail("grpc: %s", status.error_message().c_str());
    }
}

/* -- messages ---------------------------------------------------------------- */

/* Holds one message at a time, in an arena whose first block grows until the messages fit. */
template <class Message> class Slot
{
  public:
    /* Discard the current message, and return an empty one. */
    Message *renew()
    {
        /* Go by what was used: protobuf 35 adds a block even beside an ample first one. */
        bool overflowed = arena && arena->SpaceAllocated() > block.size();
        size_t needed = overflowed ? 2 * arena->SpaceUsed() : 0;

        arena.reset();
        if (needed > block.size()) {
            block.resize(needed + needed / 4);
        }
        arena.emplace(block.data(), block.size());
        message = Message::default_instance().New(&*arena);
        return message;
    }

    Message *get() const
    {
        return message;
    }

  private:
    std::vector<char> block = std::vector<char>(1024);
    std::optional<google::protobuf::Arena> arena;
    Message *message = nullptr;
};

/* Return the options for a client's nth message. gRPC may hold back 63 of 64 to send them together.
 * A server can't use the hint: its stream then hangs. */
inline grpc::WriteOptions
write_options(uint64_t n)
{
    return n % 64 == 63 ? grpc::WriteOptions()
                        : grpc::WriteOptions().set_buffer_hint();
}

/* -- unary calls ------------------------------------------------------------- */

/* Serves calls of one method, one after the other. Its address is its tag in the queue. */
template <class Request, class Reply> struct ServedCall {
    using Writer = grpc::ServerAsyncResponseWriter<Reply>;
    /* Ask the service for the next call. */
    using Accept = std::function<void(ServedCall *)>;

    std::optional<grpc::ServerContext> context;
    std::optional<Writer> writer;
    Slot<Request> request;
    Reply reply; /* for a handler that needs one */
    bool replying = false;

    void await(const Accept &accept)
    {
        replying = false;
        writer.reset();
        context.emplace();
        writer.emplace(&*context);
        request.renew();
        accept(this);
    }
};

/*
 * Be a subject's server for one unary method. Ends the program when the input ends.
 *
 * accept  the generated member function, such as &AsyncService::RequestEcho
 * handle  takes a ServedCall, and returns the reply
 */
template <class Service, class Request, class Reply, class Accept, class Handle>
[[noreturn]] void
serve_unary(const struct subject_args *args, Accept accept, Handle handle)
{
    using Call = ServedCall<Request, Reply>;
    Service service;
    std::unique_ptr<grpc::ServerCompletionQueue> queue;
    int port = 0;
    auto server = listen(args, &service, &port, &queue);
    const typename Call::Accept accept_next = [&](Call *call) {
        (service.*accept)(&*call->context, call->request.get(), &*call->writer,
                          queue.get(), queue.get(), call);
    };
    /* A client's next call can arrive before the queue reports the end of its last one. */
    std::list<Call> calls(2 * args->depth);

    std::thread([&] {
        void *tag;
        bool ok;

        for (Call &call : calls) {
            call.await(accept_next);
        }
        while (queue->Next(&tag, &ok)) {
            Call *call = static_cast<Call *>(tag);

            if (ok && !call->replying) {
                call->replying = true;
                call->writer->Finish(handle(call), grpc::Status::OK, call);
            } else {
                call->await(accept_next);
            }
        }
    }).detach();
    subject_serve(static_cast<unsigned>(port));
    _Exit(0);
}

/* A client's unary call, which can be made again and again. Its address is its tag in the queue. */
template <class Reply> struct Call {
    std::optional<grpc::ClientContext> context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<Reply>> reader;
    Slot<Reply> reply;
    grpc::Status status;

    /* Make the parts that gRPC needs anew for each call. */
    grpc::ClientContext *prepare(unsigned timeout_ms)
    {
        reader.reset();
        context.emplace();
        context->set_deadline(std::chrono::system_clock::now() +
                              std::chrono::milliseconds(timeout_ms));
        reply.renew();
        return &*context;
    }

    /* Ask for the reply of a call that a stub has started. */
    void await(std::unique_ptr<grpc::ClientAsyncResponseReader<Reply>> started)
    {
        reader = std::move(started);
        reader->Finish(reply.get(), &status, this);
    }

    /* Wait until one of a queue's calls has succeeded. */
    static Call *next(grpc::CompletionQueue *queue)
    {
        void *tag;
        bool ok;

        if (!queue->Next(&tag, &ok) || !ok) {
            subject_fail("grpc: the completion queue failed");
        }
        must(static_cast<Call *>(tag)->status);
        return static_cast<Call *>(tag);
    }
};

} // namespace tuned

#endif
