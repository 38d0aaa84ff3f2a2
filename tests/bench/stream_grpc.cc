/*
 * Subjects "grpc-pour" and "grpc-sink": gRPC C++ with the synchronous API on
 * both sides, which for a single stream is its fastest, one channel.
 */
#include "bench/meter.h"
#include "bench/service_grpc.h"

namespace
{

void
take_all(bench::Echo::Stub *stub, struct meter *meter, unsigned size)
{
    grpc::ClientContext context;
    bench::PourRequest request;
    bench::EchoReply message;

    request.set_size(size);
    auto reader = stub->Pour(&context, request);
    do {
        if (!reader->Read(&message) || message.payload().size() != size) {
            subject_fail("grpc: %s", reader->Finish().error_message().c_str());
        }
    } while (meter_count(meter));
    context.TryCancel();
    while (reader->Read(&message)) {
    }
    (void)reader->Finish();
}

void
send_all(bench::Echo::Stub *stub, struct meter *meter, unsigned size)
{
    grpc::ClientContext context;
    bench::EchoRequest message;
    bench::SinkReply reply;

    message.set_payload(std::string(size, 'x'));
    auto writer = stub->Sink(&context, &reply);
    do {
        if (!writer->Write(message, tuned::write_options(meter->n_messages))) {
            subject_fail("grpc: %s", writer->Finish().error_message().c_str());
        }
    } while (meter_count(meter));
    writer->WritesDone();
    if (!writer->Finish().ok() || reply.messages() != meter->n_messages) {
        subject_fail("grpc: messages are missing");
    }
}

void
measure(const struct subject_args *args)
{
    auto stub = bench::Echo::NewStub(tuned::connect(args));
    struct meter meter;

    meter_start(&meter, args->seconds);
    if (std::string(args->name) == "grpc-pour") {
        take_all(stub.get(), &meter, args->depth);
    } else {
        send_all(stub.get(), &meter, args->depth);
    }
    meter_print(&meter);
}

} // namespace

int
main(int argc, char **argv)
{
    return subject_main(argc, argv, tuned::serve<EchoStreams>, measure);
}
