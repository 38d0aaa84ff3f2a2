/*
 * client.c with gRPC C++'s synchronous API and its default options.
 */
#include "bench/handlers.grpc.pb.h"

#include <cstdio>
#include <err.h>
#include <grpcpp/grpcpp.h>

int
main(int argc, char **argv)
{
    grpc::ChannelArguments arguments;
    grpc::ClientContext context;
    bench::Job reply;

    if (argc != 2) {
        errx(2, "usage: client ADDRESS");
    }
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    auto stub = bench::Work::NewStub(grpc::CreateCustomChannel(
        argv[1], grpc::InsecureChannelCredentials(), arguments));
    grpc::Status status = stub->Run(&context, bench::Job(), &reply);
    if (!status.ok()) {
        errx(1, "%s", status.error_message().c_str());
    }
    puts("answered");
    fflush(stdout);
    while (getchar() != EOF) {
    }
    return 0;
}
