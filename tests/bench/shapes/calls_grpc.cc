/*
 * Whole calls with gRPC C++, tuned as bench/tuned_grpc.h describes. The subjects "grpc" and
 * "grpc-tls" serve Echo, and "grpc-building" builds its reply. "grpc-streams" serves Pour and Sink with the synchronous API, which is the
 * fastest for a single stream.
 */
#include "bench/shapes/calls.h"
#include "bench/shapes/rebuild_cpp.h"
#include "bench/tuned_grpc.h"

#include "shapes.grpc.pb.h"

namespace
{

using shapes::Box;
using EchoCall = tuned::Call<Box>;

class Streams final : public shapes::Boxes::Service
{
    grpc::Status Pour(grpc::ServerContext *, const shapes::Order *order,
                      grpc::ServerWriter<Box> *writer) override
    {
        for (uint64_t i = 0; i < order->copies() && writer->Write(order->box());
             i++) {
        }
        return grpc::Status::OK;
    }

    grpc::Status Sink(grpc::ServerContext *, grpc::ServerReader<Box> *reader,
                      shapes::Count *count) override
    {
        while (reader->Read(message.renew())) {
            count->set_messages(count->messages() + 1);
        }
        return grpc::Status::OK;
    }

    tuned::Slot<Box> message; /* the client has one stream at a time */
};

struct Client {
    const struct subject_args *args;
    std::unique_ptr<shapes::Boxes::Stub> stub;
    grpc::CompletionQueue queue;
    std::list<EchoCall> calls;
    unsigned timeout_ms;
    tuned::Slot<shapes::Order> order; /* has the message to send */

    void start(EchoCall *call)
    {
        call->await(stub->AsyncEcho(call->prepare(timeout_ms),
                                    order.get()->box(), &queue));
    }
} *client;

void
save(const Box &message, const char *path)
{
    if (path != nullptr) {
        std::string bytes = message.SerializeAsString();

        file_write(path, bytes.data(), bytes.size());
    }
}

void
must_have_all(uint64_t received, unsigned n)
{
    if (received != n) {
        subject_fail("grpc: %u of %u messages arrived",
                     static_cast<unsigned>(received), n);
    }
}

} // namespace

const char *
calls_name(void)
{
    static const std::string name = "gRPC C++ " + grpc::Version();

    return name.c_str();
}

void
calls_serve(const struct subject_args *args)
{
    using Service = shapes::Boxes::AsyncService;

    if (strstr(args->name, "-streams") != nullptr) {
        tuned::serve<Streams>(args);
    } else if (strstr(args->name, "-building") != nullptr) {
        tuned::serve_unary<Service, Box, Box>(
            args, &Service::RequestEcho, [](auto *call) -> const Box & {
                Box *request = call->request.get();
                Box *reply = request->New(request->GetArena());

                rebuild(reply, *request);
                return *reply;
            });
    } else {
        tuned::serve_unary<Service, Box, Box>(
            args, &Service::RequestEcho,
            [](auto *call) -> const Box & { return *call->request.get(); });
    }
}

void
calls_connect(const struct subject_args *args)
{
    client = new Client;
    client->args = args;
    client->stub = shapes::Boxes::NewStub(tuned::connect(args));
    client->calls.resize(args->depth);
    client->timeout_ms = static_cast<unsigned>(args->seconds * 1000);
}

void
calls_load(const struct bytes *binary)
{
    Box *box = client->order.renew()->mutable_box();

    if (!box->ParseFromArray(binary->data, static_cast<int>(binary->size))) {
        subject_fail("grpc: can't decode the message");
    }
}

void
calls_echo(unsigned n, const char *result_path)
{
    unsigned started = 0;

    for (EchoCall &call : client->calls) {
        if (started < n) {
            client->start(&call);
            started++;
        }
    }
    for (unsigned i = 0; i < n; i++) {
        EchoCall *call = EchoCall::next(&client->queue);

        save(*call->reply.get(), result_path);
        if (started < n) {
            client->start(call);
            started++;
        }
    }
}

void
calls_dial(unsigned n)
{
    EchoCall &call = client->calls.front();

    for (unsigned i = 0; i < n; i++) {
        auto stub = shapes::Boxes::NewStub(tuned::connect(client->args));

        call.await(stub->AsyncEcho(call.prepare(client->timeout_ms),
                                   client->order.get()->box(), &client->queue));
        EchoCall::next(&client->queue);
    }
    call.prepare(client->timeout_ms); /* releases the last channel */
}

void
calls_pour(unsigned n, const char *result_path)
{
    EchoCall &call = client->calls.front();
    unsigned received = 0;

    client->order.get()->set_copies(n);
    auto reader = client->stub->Pour(call.prepare(client->timeout_ms),
                                     *client->order.get());
    for (; reader->Read(call.reply.renew()); received++) {
        save(*call.reply.get(), result_path);
    }
    tuned::must(reader->Finish());
    must_have_all(received, n);
}

void
calls_sink(unsigned n)
{
    const Box &box = client->order.get()->box();
    shapes::Count count;
    auto writer = client->stub->Sink(
        client->calls.front().prepare(client->timeout_ms), &count);

    for (unsigned i = 0; i < n && writer->Write(box, tuned::write_options(i));
         i++) {
    }
    writer->WritesDone();
    tuned::must(writer->Finish());
    must_have_all(count.messages(), n);
}
