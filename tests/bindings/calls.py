"""Use binding.py as a program would, against server.c.in. example.py runs this.

    calls.py NATIVE GRPC TLS all|grown|exit
"""

import signal
import subprocess
import sys
import threading
import unittest
from collections.abc import Callable
from pathlib import Path

from binding import Client, Error

NATIVE, GRPC, TLS, MODE = sys.argv[1:]
NOTE, WAIT, FAIL = {'text': 'größer'}, {'text': 'wait'}, {'text': 'fail'}
LARGE = {'text': 'x' * 300_000}
case = unittest.TestCase()


def connect(address: str, tls: dict[str, str] | None = None) -> Client:
    return Client('liblab.so', 'lab_lab_rpc', address, tls)


def fails(code: int, text: str, action: Callable[[], object]) -> None:
    with case.assertRaisesRegex(Error, text) as caught:
        action()
    case.assertEqual(caught.exception.code, code)


def check_kinds(client: Client) -> None:
    case.assertEqual(client.call('Echo', NOTE), NOTE)
    case.assertEqual(list(client.start('Watch', NOTE)), [NOTE, NOTE])
    case.assertIsNone(client.start('Watch', NOTE).finish())
    with client.start('Count') as call:
        for _ in range(40):  # more than the window
            case.assertTrue(call.send(LARGE))
        case.assertEqual(call.finish(), {'text': '40'})
    with client.start('Chat') as call:
        for note in NOTE, LARGE:
            call.send(note)
            case.assertEqual(next(call), note)
        call.close_send()
        fails(9, 'no further request', lambda: call.send(NOTE))
        case.assertEqual(list(call), [])
        case.assertIsNone(call.finish())
    with client.start('Echo', NOTE, {'tag-bin': b'a\0b', 'other': 'text'}) as call:
        call.finish()
        case.assertEqual((call.header('first-bin'), call.trailer('last-bin'), call.trailer('absent')),
                         (b'a\0b', b'a\0b', None))


def check_errors(client: Client) -> None:
    fails(3, 'no text', lambda: client.call('Echo', {}))
    fails(3, 'txet', lambda: client.call('Echo', {'txet': 'a'}))
    fails(3, 'Bad Key', lambda: client.call('Echo', NOTE, {'Bad Key': 'a'}))
    fails(4, '.', lambda: client.call('Echo', WAIT, timeout_ms=250))
    fails(10, 'as asked', lambda: list(client.start('Watch', FAIL)))
    case.assertRaises(ValueError, client.start, 'Count', NOTE)
    case.assertRaises(ValueError, client.start, 'Echo')
    with client.start('Count') as call:
        call.send(FAIL)
        while call.send(LARGE):
            pass
        fails(10, 'as asked', call.finish)
    fails(9, 'closed', call.finish)


def check_ctrl_c(client: Client) -> None:
    """Interrupt each wait that would never end."""
    def flood() -> None:
        with client.start('Count') as call:
            call.send(WAIT)
            while call.send(LARGE):
                pass

    def finish_upload() -> None:
        with client.start('Count') as call:
            call.send(WAIT)
            call.finish()

    signal.signal(signal.SIGINT, signal.default_int_handler)
    actions: list[Callable[[], object]] = [
        lambda: client.call('Echo', WAIT, timeout_ms=0), lambda: list(client.start('Watch', WAIT)),
        lambda: client.start('Watch', WAIT).finish(), flood, finish_upload]
    for action in actions:
        with case.assertRaises(KeyboardInterrupt):
            threading.Timer(0.4, signal.pthread_kill, [threading.get_ident(), signal.SIGINT]).start()
            action()
    case.assertEqual(client.call('Echo', NOTE), NOTE)


def check_tls() -> None:
    texts = {member: Path(name).read_text()
             for member, name in [('ca_pem', 'ca.pem'), ('cert_pem', 'client.pem'), ('key_pem', 'client.key')]}
    for tls in texts, {'ca_file': 'ca.pem', 'cert_file': 'client.pem', 'key_file': 'client.key'}:
        case.assertEqual(connect(TLS, tls).call('Echo', NOTE), NOTE)
    case.assertRaises(Error, connect(TLS, {'ca_file': 'ca.pem'}).call, 'Echo', NOTE)
    fails(14, 'revoked', lambda: connect(TLS, {**texts, 'crl_pem': Path('crl.pem').read_text()}).call('Echo', NOTE))
    fails(9, 'absent.pem', lambda: connect(TLS, {'ca_file': 'absent.pem'}))
    case.assertRaisesRegex(ValueError, 'crl_pam', connect, TLS, {'crl_pam': ''})


def leave_calls_running() -> list[object]:
    """Start calls, and a daemon thread that waits for one. The program then ends."""
    kept: list[object] = []
    for client in connect(NATIVE), connect(GRPC):
        watch = client.start('Watch', WAIT)
        next(watch)
        threading.Thread(target=watch.finish, daemon=True).start()
        kept += [client.start('Echo', WAIT), client.start('Chat')]
    return kept


if MODE == 'exit':
    running = leave_calls_running()
elif MODE == 'grown':
    with connect(NATIVE) as lab:
        check_kinds(lab)
        case.assertEqual(lab.call('Echo', {**NOTE, 'counts': {'k': 1}}), {**NOTE, 'counts': {'k': 1}})
else:
    for where in NATIVE, GRPC:
        with connect(where) as lab:
            check_kinds(lab)
            check_errors(lab)
            check_ctrl_c(lab)
            survivor = lab.start('Watch', WAIT)
        fails(9, 'closed', survivor.finish)
        fails(9, 'closed', lambda: lab.call('Echo', NOTE))
    check_tls()
    ended = subprocess.run([sys.executable, '-B', *sys.argv[:-1], 'exit'], capture_output=True, check=False)
    case.assertEqual((ended.returncode, ended.stderr), (0, b''))
