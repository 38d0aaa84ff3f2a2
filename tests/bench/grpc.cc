/*
 * Subject "grpc": gRPC C++ with a completion queue on both sides, and one channel; see
 * tuned_grpc.h. A single call uses the blocking stub, as the other subjects do. "grpc-async" makes
 * a single call through the queue too.
 */
#include "bench/tuned_grpc.h"

#include "bench/echo.grpc.pb.h"

namespace
{

using Call = tuned::Call<bench::EchoReply>;

struct Client {
    std::unique_ptr<bench::Echo::Stub> stub;
    grpc::CompletionQueue queue;
    bench::EchoRequest request;
    struct load *load;
    std::vector<Call> calls; /* one for each slot */
};

void
check(const Call &call)
{
    size_t size = call.reply.get()->payload().size();

    if (size != SUBJECT_PAYLOAD_SIZE) {
        subject_fail("grpc: a reply of %zu bytes", size);
    }
}

void
call_start(void *arg, unsigned slot)
{
    Client *client = static_cast<Client *>(arg);
    Call &call = client->calls[slot];

    call.await(client->stub->AsyncHere(call.prepare(SUBJECT_TIMEOUT_MS),
                                       client->request, &client->queue));
}

/* Take replies and start the next calls, until the load has stopped every slot. */
void
take_replies(Client *client)
{
    for (size_t running = client->calls.size(); running > 0;) {
        Call *call = Call::next(&client->queue);
        unsigned slot = static_cast<unsigned>(call - client->calls.data());

        check(*call);
        if (load_answered(client->load, slot)) {
            call_start(client, slot);
        } else {
            running--;
        }
    }
}

void
make_call(void *arg)
{
    Client *client = static_cast<Client *>(arg);
    Call &call = client->calls[0];
    grpc::ClientContext *context = call.prepare(SUBJECT_TIMEOUT_MS);

    tuned::must(client->stub->Here(context, client->request, call.reply.get()));
    check(call);
}

void
measure(const struct subject_args *args)
{
    Client client;

    client.stub = bench::Echo::NewStub(tuned::connect(args));
    client.request.set_payload(std::string(SUBJECT_PAYLOAD_SIZE, 'x'));
    client.load = load_new(args->depth);
    client.calls = std::vector<Call>(args->depth);
    if (args->depth == 1 && std::string(args->name) == "grpc") {
        load_run_blocking(client.load, args->seconds, make_call, &client);
    } else {
        std::thread taker(take_replies, &client);

        load_run(client.load, args->seconds, call_start, &client);
        taker.join();
    }
    load_print(client.load);
    load_free(client.load);
}

void
serve(const struct subject_args *args)
{
    using Service = bench::Echo::AsyncService;

    tuned::serve_unary<Service, bench::EchoRequest, bench::EchoReply>(
        args, &Service::RequestHere,
        [](auto *call) -> const bench::EchoReply & {
            call->reply.set_payload(call->request.get()->payload());
            return call->reply;
        });
}

} // namespace

int
main(int argc, char **argv)
{
    return subject_main(argc, argv, serve, measure);
}
