"""rpcctl, kvctl and the plugin. A tool that reports success must print what it prints without a fault."""
from functools import partial
from pathlib import Path

from calls import PATIENT, daemon
from run import Run, Scenario, Wrong
from scenarios.library import HTTP, TCP, start_server
from scenarios.store import Ledger, b64

RESPONSE_ERROR = b'\x0a'  # the tag of CodeGeneratorResponse.error


def judge_output(run: Run, key: str, succeeded: bool, output: bytes) -> None:
    if succeeded:
        run.expect_usual(key, output)
    elif not run.struck():
        raise Wrong('dead', f'{key} fails without a fault: {run.errors[-1:]}')


def rpcctl(listen: str, words: str, requests: bytes, run: Run) -> None:
    _, address = start_server(run, listen)
    code, output = run.tool('rpcctl', address, *PATIENT, *words.split(), victim=True, input=requests)
    judge_output(run, words, code == 0, output)


def kvctl(words: str, run: Run) -> None:
    server = daemon(run, 'kvd', '--no-auth', '--engine', 'memory')
    ledger = Ledger(run)
    ledger.work(server)
    value = b'v' * 70000
    code, output = run.tool('kvctl', '--address', server.ipc, *PATIENT, *words.split(), victim=True, input=value)
    judge_output(run, words, code == 0, output)
    if words.startswith('put'):
        ledger.allowed[b64(b'k')] = {b64(value), None} if code else {b64(value)}
    run.until(lambda: ledger.check(server))


def plugin(run: Run) -> None:
    def capture_request() -> bytes:
        script = run.folder / 'protoc-gen-keep'
        # Let a child write the script. Our threads' children would inherit it open, and make it busy.
        run.tool('install', 'in', str(script), input=b'#!/bin/sh\ncat >request\n')
        run.tool('protoc', f'-I{Path(__file__).parents[1]}', f'--plugin={script}', '--keep_out=.', 'hello.proto')
        return (run.folder / 'request').read_bytes()

    code, output = run.tool('protoc-gen-rpcrt', victim=True, input=run.once('plugin request', capture_request))
    judge_output(run, 'plugin', code == 0 and not output.startswith(RESPONSE_ERROR), output)


SCENARIOS = {
    'rpcctl-call': Scenario('rpcctl', partial(rpcctl, TCP, 'call Greet name=Ada titles[]=Dr scores.a=1', b'')),
    'rpcctl-stream': Scenario('rpcctl', partial(rpcctl, HTTP, 'call Each', b'{"name":"Ada"}\n{"name":"Alan"}\n')),
    'rpcctl-describe': Scenario('rpcctl', partial(rpcctl, TCP, 'describe Greet', b'')),
    'kvctl-put': Scenario('kvctl', partial(kvctl, 'put k -')),
    'kvctl-range': Scenario('kvctl', partial(kvctl, 'range --prefix t')),
    'plugin': Scenario('protoc-gen-rpcrt', plugin),
}
