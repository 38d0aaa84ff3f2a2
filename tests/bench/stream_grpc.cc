/*
 * Subjects "grpc-pour" and "grpc-sink": gRPC C++ with the synchronous API on
 * both sides, which for a single stream is its fastest, one channel. A name that
 * ends with "-32" has 32 streams.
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
    uint64_t n_sent = 0;

    message.set_payload(std::string(size, 'x'));
    auto writer = stub->Sink(&context, &reply);
    do {
        if (!writer->Write(message, tuned::write_options(n_sent++))) {
            subject_fail("grpc: %s", writer->Finish().error_message().c_str());
        }
    } while (meter_count(meter));
    writer->WritesDone();
    if (!writer->Finish().ok() || reply.messages() != n_sent) {
        subject_fail("grpc: messages are missing");
    }
}

struct Run {
    const struct subject_args *args;
    std::unique_ptr<bench::Echo::Stub> stub;
    struct meter meter;
};

void *
run_stream(void *arg)
{
    Run *run = static_cast<Run *>(arg);

    if (std::string(run->args->name).find("pour") != std::string::npos) {
        take_all(run->stub.get(), &run->meter, run->args->depth);
    } else {
        send_all(run->stub.get(), &run->meter, run->args->depth);
    }
    return nullptr;
}

void
measure(const struct subject_args *args)
{
    Run run = {args, bench::Echo::NewStub(tuned::connect(args)), {}};

    meter_start(&run.meter, args->seconds);
    if (std::string(args->name).find("-32") != std::string::npos) {
        meter_share(&run.meter, 32, run_stream, &run);
    } else {
        run_stream(&run);
    }
    meter_print(&run.meter);
}

} // namespace

int
main(int argc, char **argv)
{
    return subject_main(argc, argv, tuned::serve<EchoStreams>, measure);
}
