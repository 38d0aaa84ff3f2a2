/*
 * Subjects of gRPC C++, with "-calls", "-first" or "-streams" behind their
 * names: one channel to a server that is far away.
 */
#include "bench/distance.h"
#include "bench/service_grpc.h"

#include <condition_variable>
#include <mutex>
#include <vector>

namespace
{

struct Client {
    std::unique_ptr<bench::Echo::Stub> stub;
    std::mutex lock;
    std::condition_variable answered;
    unsigned n_running = 0;
};

struct Call {
    grpc::ClientContext context;
    bench::EchoRequest request;
    bench::EchoReply reply;
};

void
check(const grpc::Status &status)
{
    if (!status.ok()) {
        subject_fail("grpc: %s", status.error_message().c_str());
    }
}

void *
client_open(const struct subject_args *args)
{
    Client *client = new Client;

    client->stub = bench::Echo::NewStub(tuned::connect(args));
    return client;
}

void
client_close(void *arg)
{
    delete static_cast<Client *>(arg);
}

void
client_call(void *arg, unsigned n)
{
    Client *client = static_cast<Client *>(arg);
    std::vector<Call> calls(n);

    client->n_running = n;
    for (Call &call : calls) {
        call.request.set_payload(std::string(SUBJECT_PAYLOAD_SIZE, 'x'));
        client->stub->async()->Here(&call.context, &call.request, &call.reply,
                                    [client](const grpc::Status &status) {
                                        check(status);
                                        std::lock_guard<std::mutex> guard(
                                            client->lock);
                                        if (--client->n_running == 0) {
                                            client->answered.notify_one();
                                        }
                                    });
    }
    std::unique_lock<std::mutex> guard(client->lock);
    client->answered.wait(guard, [client] { return client->n_running == 0; });
}

void
client_fetch(void *arg, unsigned size)
{
    grpc::ClientContext context;
    bench::PourRequest request;
    bench::EchoReply reply;

    request.set_size(size);
    check(static_cast<Client *>(arg)->stub->Fetch(&context, request, &reply));
    if (reply.payload().size() != size) {
        subject_fail("grpc: a reply of %zu bytes", reply.payload().size());
    }
}

uint64_t
client_pour(void *arg, double until_s)
{
    grpc::ClientContext context;
    bench::PourRequest request;
    bench::EchoReply message;
    uint64_t n = 0;

    request.set_size(DISTANCE_MESSAGE_SIZE);
    auto reader = static_cast<Client *>(arg)->stub->Pour(&context, request);
    for (; distance_now_s() < until_s; n++) {
        if (!reader->Read(&message)) {
            subject_fail("grpc: %s", reader->Finish().error_message().c_str());
        }
    }
    context.TryCancel();
    while (reader->Read(&message)) {
    }
    (void)reader->Finish();
    return n;
}

uint64_t
client_sink(void *arg, double until_s)
{
    grpc::ClientContext context;
    bench::EchoRequest message;
    bench::SinkReply reply;
    uint64_t n = 0;

    message.set_payload(std::string(DISTANCE_MESSAGE_SIZE, 'x'));
    auto writer = static_cast<Client *>(arg)->stub->Sink(&context, &reply);
    for (; distance_now_s() < until_s; n++) {
        if (!writer->Write(message)) {
            subject_fail("grpc: %s", writer->Finish().error_message().c_str());
        }
    }
    writer->WritesDone();
    check(writer->Finish());
    if (reply.messages() != n) {
        subject_fail("grpc: messages are missing");
    }
    return n;
}

void
measure(const struct subject_args *args)
{
    static const struct distance_library library = {client_open, client_close,
                                                    client_call, client_fetch,
                                                    client_pour, client_sink};

    distance_measure(args, &library);
}

} // namespace

int
main(int argc, char **argv)
{
    return subject_main(
        argc, argv,
        tuned::serve<
            EchoService<bench::Echo::WithCallbackMethod_Here<EchoStreams>>>,
        measure);
}
