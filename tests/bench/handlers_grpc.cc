/*
 * gRPC's synchronous server for handlers.py and cores.py. It has no limit on
 * threads. It takes the arguments of handlers_rpcrt.c.
 */
#include "bench/handlers.h"

#include "bench/handlers.grpc.pb.h"

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <grpcpp/grpcpp.h>
#include <sstream>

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
            /* rpcrt's handler copies nothing either. */
            reply->mutable_text()->swap(*const_cast<Job *>(job)->mutable_text());
            reply->mutable_page()->Swap(const_cast<Job *>(job)->mutable_page());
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

static std::string
read_file(const char *path)
{
    std::stringstream text;

    text << std::ifstream(path).rdbuf();
    return text.str();
}

static std::shared_ptr<grpc::ServerCredentials>
tls_credentials(const char *cert_file, const char *key_file)
{
    grpc::SslServerCredentialsOptions options;

    options.pem_key_cert_pairs.push_back(
        {read_file(key_file), read_file(cert_file)});
    return grpc::SslServerCredentials(options);
}

int
main(int argc, char **argv)
{
    bool tls = argc == 5;
    Service service;
    grpc::ServerBuilder builder;
    grpc::ChannelArguments arguments;
    int port = 0;

    builder.AddChannelArgument(GRPC_ARG_MINIMAL_STACK, 1);
    builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
    /* Keep idle threads, which is faster than the default. */
    builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 64);
    builder.AddListeningPort("127.0.0.1:0",
                             tls ? tls_credentials(argv[3], argv[4])
                                 : grpc::InsecureServerCredentials(),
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
    printf("%s://127.0.0.1:%d\n", tls ? "grpcs" : "grpc", port);
    fflush(stdout);
    while (getchar() != EOF) {
    }
    _Exit(0);
}
