"""The services under test on gRPC's own server for Python: gRPC over HTTP/2, nothing else.

usage: reference_server.py SCHEMA PORT [OPTION=NUMBER...]
It prints its address (port 0: any), and when it is ended, how many connections made calls.
PORT may also be the address of a Unix socket, such as unix:PATH.
It has reflection if the schema includes grpc/reflection/v1alpha/reflection.proto.
Options are those of gRPC's core, such as grpc.max_connection_age_ms.
"""

import signal
import sys
import threading
from concurrent import futures
from typing import Any, Callable, Iterable, Iterator

import grpc

from schema import Schema

schema = Schema(sys.argv[1])
port = sys.argv[2]
options = [(name, int(number)) for name, number in (word.split("=") for word in sys.argv[3:])]
types = schema.types
testing = schema.testing
codes = {code.value[0]: code for code in grpc.StatusCode}
# What the schema describes has types at run time only.
Message = Any

given_up = 0
peers = set()
ended = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: ended.set())


def echo_metadata(context: grpc.ServicerContext) -> None:
    sent = dict(context.invocation_metadata())
    if "x-grpc-test-echo-initial" in sent:
        value = sent["x-grpc-test-echo-initial"]
        context.send_initial_metadata((("x-grpc-test-echo-initial", value),))
    if "x-grpc-test-echo-trailing-bin" in sent:
        value = sent["x-grpc-test-echo-trailing-bin"]
        context.set_trailing_metadata((("x-grpc-test-echo-trailing-bin", value),))


def fail_if_asked(status: Message, context: grpc.ServicerContext) -> None:
    if status.code:
        context.abort(codes[status.code], status.message)


def sleep(seconds: float, context: grpc.ServicerContext) -> bool:
    """Returns False if the call ended before the time was over."""
    ended = threading.Event()
    return bool(context.add_callback(ended.set)) and not ended.wait(seconds)


def replies(request: Message, context: grpc.ServicerContext) -> Iterator[Message]:
    for wanted in request.response_parameters:
        if wanted.interval_us and not sleep(wanted.interval_us / 1e6, context):
            return
        payload = testing("Payload", body=bytes(wanted.size))
        yield testing("StreamingOutputCallResponse", payload=payload)


def empty_call(request: Message, context: grpc.ServicerContext) -> Message:
    return testing("Empty")


def unary_call(request: Message, context: grpc.ServicerContext) -> Message:
    peers.add(context.peer())
    echo_metadata(context)
    fail_if_asked(request.response_status, context)
    payload = testing("Payload", body=bytes(request.response_size))
    return testing("SimpleResponse", payload=payload)


def streaming_output_call(request: Message, context: grpc.ServicerContext) -> Iterator[Message]:
    echo_metadata(context)
    fail_if_asked(request.response_status, context)
    yield from replies(request, context)


def streaming_input_call(requests: Iterable[Message], context: grpc.ServicerContext) -> Message:
    size = sum(len(request.payload.body) for request in requests)
    return testing("StreamingInputCallResponse", aggregated_payload_size=size)


def full_duplex_call(
    requests: Iterable[Message], context: grpc.ServicerContext
) -> Iterator[Message]:
    echo_metadata(context)
    for request in requests:
        fail_if_asked(request.response_status, context)
        yield from replies(request, context)


def fail(request: Message, context: grpc.ServicerContext) -> None:
    status = types["interop.Status"](code=request.code, message=request.message)
    for detail in request.details:
        status.details.add(type_url="type.googleapis.com/" + detail.type, value=detail.value)
    context.set_trailing_metadata((("grpc-status-details-bin", status.SerializeToString()),))
    context.abort(codes[request.code], request.message)


def wait(request: Message, context: grpc.ServicerContext) -> Message:
    global given_up
    left = context.time_remaining()
    if not sleep(request.wait_ms / 1000, context):
        given_up += 1
        context.abort(grpc.StatusCode.CANCELLED, "given up")
    left_ms = -1 if left is None or left > 1e9 else int(left * 1000)
    return types["interop.WaitReply"](time_left_ms=left_ms, given_up=given_up)


def reflect(requests: Iterable[Message], context: grpc.ServicerContext) -> Iterator[Message]:
    """Every file is the answer to any question for one."""
    for request in requests:
        reply = schema.make("grpc.reflection.v1alpha.ServerReflectionResponse")
        if request.HasField("list_services"):
            for name in ("grpc.testing.TestService", "interop.Extra"):
                reply.list_services_response.service.add(name=name)
        else:
            files = [file.SerializeToString() for file in schema.files]
            reply.file_descriptor_response.file_descriptor_proto.extend(files)
        yield reply


def service(name: str, **behaviors: Callable[..., Any]) -> grpc.GenericRpcHandler:
    handlers = {
        method: getattr(grpc, f"{kind}_rpc_method_handler")(
            behaviors[method],
            request_deserializer=types[about.input_type[1:]].FromString,
            response_serializer=lambda reply: reply.SerializeToString(),
        )
        for method, about, kind in schema.methods(name)
        if method in behaviors
    }
    return grpc.method_handlers_generic_handler(name, handlers)


server = grpc.server(
    futures.ThreadPoolExecutor(max_workers=64),
    compression=grpc.Compression.Gzip,
    options=[("grpc.max_receive_message_length", -1), *options],
)
server.add_generic_rpc_handlers(
    (
        service(
            "grpc.testing.TestService",
            EmptyCall=empty_call,
            UnaryCall=unary_call,
            CacheableUnaryCall=unary_call,
            StreamingOutputCall=streaming_output_call,
            StreamingInputCall=streaming_input_call,
            FullDuplexCall=full_duplex_call,
        ),
        service("interop.Extra", Look=unary_call, Fail=fail, Wait=wait),
        service("grpc.reflection.v1alpha.ServerReflection", ServerReflectionInfo=reflect),
    )
)
on_socket = port.startswith("unix")
bound = server.add_insecure_port(port if on_socket else f"127.0.0.1:{port}")
server.start()
print(port if on_socket else f"http://127.0.0.1:{bound}", flush=True)
ended.wait()
print(f"{len(peers)} connections", flush=True)
server.stop(None)
