/*
 * The service that the subjects of gRPC C++ serve, apart from the method Here.
 */
#ifndef BENCH_SERVICE_GRPC_H
#define BENCH_SERVICE_GRPC_H

#include "bench/tuned_grpc.h"

#include "bench/echo.grpc.pb.h"

/* Uses the synchronous API, which is the fastest for a single stream. */
class EchoStreams : public bench::Echo::Service
{
    grpc::Status Fetch(grpc::ServerContext *, const bench::PourRequest *request,
                       bench::EchoReply *reply) override
    {
        reply->set_payload(std::string(request->size(), 'x'));
        return grpc::Status::OK;
    }

    grpc::Status Pour(grpc::ServerContext *, const bench::PourRequest *request,
                      grpc::ServerWriter<bench::EchoReply> *writer) override
    {
        bench::EchoReply message;

        message.set_payload(std::string(request->size(), 'x'));
        while (writer->Write(message)) {
        }
        return grpc::Status::OK;
    }

    grpc::Status Sink(grpc::ServerContext *,
                      grpc::ServerReader<bench::EchoRequest> *reader,
                      bench::SinkReply *reply) override
    {
        bench::EchoRequest message;
        uint64_t messages = 0;

        while (reader->Read(&message)) {
            messages++;
        }
        reply->set_messages(messages);
        return grpc::Status::OK;
    }
};

/* Adds Here with the callback API, for a server that also has streams. */
template <class Rest> class EchoService final : public Rest
{
    grpc::ServerUnaryReactor *Here(grpc::CallbackServerContext *context,
                                   const bench::EchoRequest *request,
                                   bench::EchoReply *reply) override
    {
        reply->set_payload(request->payload());
        grpc::ServerUnaryReactor *reactor = context->DefaultReactor();
        reactor->Finish(grpc::Status::OK);
        return reactor;
    }
};

#endif
