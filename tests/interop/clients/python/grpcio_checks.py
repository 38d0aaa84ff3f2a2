"""gRPC's own client for Python, which shares its core with the C++ one."""

import threading
from typing import Any
from urllib.parse import urlsplit

import grpc

from schema import Schema
from suite import Failure, Suite, expect

MEBIBYTE = 1 << 20
UTF8_MESSAGE = "Kein Anschluß unter dieser Nummer ☹ 100 %"
BINARY_VALUE = bytes([0xFB, 0xEF, 0xFF, 0x00, 0x0A, 0xAB, 0xCD])
UPLOAD_SIZES = [27182, 8, 1828, 45904]
DOWNLOAD_SIZES = [31415, 9, 2653, 58979]
SECONDS = 20


class Service:
    """One attribute for each method, made from the schema."""

    def __init__(self, channel: grpc.Channel, schema: Schema, service: str) -> None:
        for name, method, kind in schema.methods(service):
            call = getattr(channel, kind)(
                f"/{service}/{name}",
                request_serializer=lambda request: request.SerializeToString(),
                response_deserializer=schema.types[method.output_type[1:]].FromString,
            )
            setattr(self, name, call)

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"the schema has no method {name}")


def connect(url: str) -> grpc.Channel:
    target = url if url.startswith("unix") else urlsplit(url).netloc
    if url.startswith("https:"):
        return grpc.secure_channel(target, grpc.ssl_channel_credentials())
    return grpc.insecure_channel(target)


def failure(call):
    try:
        call()
    except grpc.RpcError as error:
        return error
    raise Failure("the call should have failed, and ended well")


def add_grpcio_checks(suite: Suite, schema: Schema, url: str) -> None:
    channel = connect(url)
    service = Service(channel, schema, "grpc.testing.TestService")
    add_unary_checks(suite, schema, service)
    add_status_checks(suite, schema, channel, service)
    add_stream_checks(suite, schema, service)


def add_unary_checks(suite: Suite, schema: Schema, service: Service) -> None:
    testing = schema.testing

    def check(title):
        return suite.check("grpc", "python3-grpcio", title)

    def payload(size):
        return testing("Payload", body=bytes(size))

    @check("empty call")
    def _():
        service.EmptyCall(testing("Empty"), timeout=SECONDS)

    @check("unary call, 1 MiB each way")
    def _():
        request = testing("SimpleRequest", payload=payload(MEBIBYTE), response_size=MEBIBYTE)
        expect(len(service.UnaryCall(request, timeout=SECONDS).payload.body), MEBIBYTE)

    @check("metadata, ASCII in the header and binary in the trailer")
    def _():
        sent = (
            ("x-grpc-test-echo-initial", "test_initial_metadata_value"),
            ("x-grpc-test-echo-trailing-bin", BINARY_VALUE),
        )
        request = testing("SimpleRequest", response_size=1)
        _, call = service.UnaryCall.with_call(request, metadata=sent, timeout=SECONDS)
        header = dict(call.initial_metadata())
        trailer = dict(call.trailing_metadata())
        expect(header.get("x-grpc-test-echo-initial"), "test_initial_metadata_value")
        expect(trailer.get("x-grpc-test-echo-trailing-bin"), BINARY_VALUE)

    @check("odd metadata")
    def _():
        sent = [("x-edge", " a "), ("x-empty", ""), ("x-twice", "1"), ("x-twice", "2")]
        sent += [(f"x-many-{at}", f"{at}") for at in range(55)]
        service.EmptyCall(testing("Empty"), metadata=sent, timeout=SECONDS)

    @check("gzip and deflate requests")
    def _():
        yes = testing("BoolValue", value=True)
        request = testing(
            "SimpleRequest",
            payload=payload(100_000),
            expect_compressed=yes,
            response_size=200_000,
            response_compressed=yes,
        )
        for compression in grpc.Compression.Gzip, grpc.Compression.Deflate:
            reply = service.UnaryCall(request, compression=compression, timeout=SECONDS)
            expect(len(reply.payload.body), 200_000)

    @check("200 calls at once on one connection")
    def _():
        sizes = list(range(1, 201))
        calls = [
            service.UnaryCall.future(
                testing("SimpleRequest", payload=payload(1000), response_size=size),
                timeout=SECONDS,
            )
            for size in sizes
        ]
        expect([len(call.result().payload.body) for call in calls], sizes)


def add_status_checks(
    suite: Suite, schema: Schema, channel: grpc.Channel, service: Service
) -> None:
    testing = schema.testing

    def check(title):
        return suite.check("grpc", "python3-grpcio", title)

    @check("status with a message in UTF-8")
    def _():
        status = testing("EchoStatus", code=8, message=UTF8_MESSAGE)
        request = testing("SimpleRequest", response_status=status)
        error = failure(lambda: service.UnaryCall(request, timeout=SECONDS))
        expect((error.code(), error.details()), (grpc.StatusCode.RESOURCE_EXHAUSTED, UTF8_MESSAGE))

    @check("status with details")
    def _():
        value = testing("EchoStatus", code=7, message="ask them").SerializeToString()
        detail = schema.make("interop.Detail", type="grpc.testing.EchoStatus", value=value)
        request = schema.make("interop.FailRequest", code=7, message="not you", details=[detail])
        extra = Service(channel, schema, "interop.Extra")
        error = failure(lambda: extra.Fail(request, timeout=SECONDS))
        expect(error.code(), grpc.StatusCode.PERMISSION_DENIED)
        packed = dict(error.trailing_metadata()).get("grpc-status-details-bin", b"")
        status = schema.types["interop.Status"].FromString(packed)
        expect((status.code, status.message, len(status.details)), (7, "not you", 1))
        expect(status.details[0].type_url, "type.googleapis.com/grpc.testing.EchoStatus")
        expect(status.details[0].value, value)

    @check("method that is not implemented")
    def _():
        error = failure(lambda: service.UnimplementedCall(testing("Empty"), timeout=SECONDS))
        expect(error.code(), grpc.StatusCode.UNIMPLEMENTED)

    @check("service that is not implemented")
    def _():
        nobody = Service(channel, schema, "grpc.testing.UnimplementedService")
        error = failure(lambda: nobody.UnimplementedCall(testing("Empty"), timeout=SECONDS))
        expect(error.code(), grpc.StatusCode.UNIMPLEMENTED)


def add_stream_checks(suite: Suite, schema: Schema, service: Service) -> None:
    testing = schema.testing

    def check(title):
        return suite.check("grpc", "python3-grpcio", title)

    def download(sizes, pause_ms=0):
        asked = [
            testing("ResponseParameters", size=size, interval_us=pause_ms * 1000) for size in sizes
        ]
        return testing("StreamingOutputCallRequest", response_parameters=asked)

    @check("client stream")
    def _():
        parts = [
            testing("StreamingInputCallRequest", payload=testing("Payload", body=bytes(size)))
            for size in UPLOAD_SIZES
        ]
        reply = service.StreamingInputCall(iter(parts), timeout=SECONDS)
        expect(reply.aggregated_payload_size, sum(UPLOAD_SIZES))

    @check("server stream")
    def _():
        replies = service.StreamingOutputCall(download(DOWNLOAD_SIZES), timeout=SECONDS)
        expect([len(reply.payload.body) for reply in replies], DOWNLOAD_SIZES)

    # The next request is made only when the reply to the last one is here.
    @check("ping-pong")
    def _():
        answered = threading.Semaphore(0)

        def requests():
            for size in DOWNLOAD_SIZES:
                yield download([size])
                answered.acquire(timeout=SECONDS)

        got = []
        for reply in service.FullDuplexCall(requests(), timeout=SECONDS):
            got.append(len(reply.payload.body))
            answered.release()
        expect(got, DOWNLOAD_SIZES)

    @check("two-way stream without a request")
    def _():
        expect(list(service.FullDuplexCall(iter([]), timeout=SECONDS)), [])

    @check("deadline exceeded")
    def _():
        replies = service.StreamingOutputCall(download([1], pause_ms=10_000), timeout=0.15)
        expect(failure(lambda: list(replies)).code(), grpc.StatusCode.DEADLINE_EXCEEDED)

    @check("cancel after the first reply")
    def _():
        replies = service.StreamingOutputCall(download([7, 7], pause_ms=300), timeout=SECONDS)
        expect(len(next(replies).payload.body), 7)
        replies.cancel()
        expect(failure(lambda: next(replies)).code(), grpc.StatusCode.CANCELLED)
