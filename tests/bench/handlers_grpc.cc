/*
 * gRPC's synchronous server for handlers.py. It has no limit on threads.
 */
#include "bench/handlers.h"

#include "bench/handlers.grpc.pb.h"

#include <cstdio>
#include <cstdlib>
#include <grpcpp/grpcpp.h>

using bench::Job;
using grpc::ServerContext;
using grpc::Status;

struct Service : bench::Work::Service {
    std::unique_ptr<bench::Work::Stub> to_self;

    Status
    Run(ServerContext *context, const Job *job, Job *reply) override
    {
        do_job(job->compute_us(), job->block_us());
        if (!job->nested()) {
            return Status::OK;
        }
        return to_self->Other(
            grpc::ClientContext::FromServerContext(*context).get(), Job(),
            reply);
    }

    Status
    Other(ServerContext *context, const Job *job, Job *reply) override
    {
        return Run(context, job, reply);
    }

    Status
    Here(ServerContext *context, const Job *job, Job *reply) override
    {
        return Run(context, job, reply);
    }
};

int
main()
{
    Service service;
    grpc::ServerBuilder builder;
    grpc::ChannelArguments arguments;
    int port = 0;

    builder.AddChannelArgument(GRPC_ARG_MINIMAL_STACK, 1);
    builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
    /* Keep idle threads, which is faster than the default. */
    builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 64);
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port);
    builder.RegisterService(&service);
    auto server = builder.BuildAndStart();
    if (server == nullptr) {
        return 1;
    }
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    service.to_self = bench::Work::NewStub(grpc::CreateCustomChannel(
        "ipv4:127.0.0.1:" + std::to_string(port),
        grpc::InsecureChannelCredentials(), arguments));
    printf("grpc://127.0.0.1:%d\n", port);
    fflush(stdout);
    while (getchar() != EOF) {
    }
    _Exit(0);
}
