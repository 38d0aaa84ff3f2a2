/*
 * server.c with gRPC C++'s synchronous API and its default options.
 */
#include "bench/handlers.grpc.pb.h"

#include <cstdio>
#include <grpcpp/grpcpp.h>

struct Service : bench::Work::Service {
    grpc::Status Run(grpc::ServerContext *, const bench::Job *job,
                     bench::Job *reply) override
    {
        reply->set_compute_us(job->compute_us());
        return grpc::Status::OK;
    }
};

int
main()
{
    Service service;
    grpc::ServerBuilder builder;
    int port = 0;

    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port);
    builder.RegisterService(&service);
    auto server = builder.BuildAndStart();
    if (server == nullptr) {
        return 1;
    }
    printf("127.0.0.1:%d\n", port);
    fflush(stdout);
    while (getchar() != EOF) {
    }
    return 0;
}
