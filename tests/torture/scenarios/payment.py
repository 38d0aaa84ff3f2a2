"""paymentd in both models. Each step is repeated with its key, and the money must move once."""
from functools import partial
from signal import SIGTERM

from calls import Json, daemon, request, try_daemon
from run import Process, Run, Scenario, expect

CARD = {'number': '4242424242424242', 'expiryMonth': 12, 'expiryYear': 2040}


def euros(minor: int) -> Json:
    return {'minor': str(minor), 'currency': 'EUR'}


def token(run: Run, role: str) -> list[str]:
    """Return a token, and its line for the server's file."""
    return run.once(f'token {role}', lambda: run.tool('payctl', 'token', 'new', role, 'shop')[1].decode().split('\n'))


def write_credentials(run: Run) -> None:
    files = {'tokens': ''.join(token(run, role)[1] + '\n' for role in ('operator', 'merchant')),
             'secrets': run.once('secret', lambda: run.tool('payctl', 'secret', 'new', 'one')[1].decode())}
    for name, text in files.items():
        (run.folder / name).write_text(text)


def call(run: Run, server: Process, role: str, method: str, **body: object) -> Json | None:
    return request(run, server.http, f'/payment.v1.Payment/{method}', body,
                   {'authorization': f'Bearer {token(run, role)[0]}'})


def posted(books: Json, *kinds: str) -> int:
    return sum(int(account['posted'].get('minor', 0)) for account in books['accounts'] if account['kind'] in kinds)


def pay_and_refund(run: Run, server: Process) -> bool:
    operator, merchant = partial(call, run, server, 'operator'), partial(call, run, server, 'merchant')
    if not operator('IssueCard', idempotencyKey='issue-key-00000001', card=CARD, balance=euros(10000)):
        return False
    if not (held := merchant('Authorize', idempotencyKey='hold-key-000000001', card=CARD, amount=euros(3000))):
        return False
    expect(held['payment']['state'] != 'DECLINED', held)
    payment_id = held['payment']['id']
    if not (merchant('Capture', idempotencyKey='take-key-000000001', paymentId=payment_id, minor='2500')
            and merchant('Refund', idempotencyKey='back-key-000000001', paymentId=payment_id, minor='500')):
        return False
    balance, listed, books = operator('GetBalance', card=CARD), merchant('ListPayments'), operator('ListAccounts')
    expect(balance is None or balance['balances'][0]['available'] == euros(8000), balance)
    expect(listed is None or [entry['refundedMinor'] for entry in listed['payments']] == ['500'], listed)
    expect(books is None or posted(books, 'MERCHANT') == 2000 == -posted(books, 'CARD', 'EXTERNAL'), books)
    return bool(balance and listed and books)


def payment(model: str, run: Run) -> None:
    write_credentials(run)
    store = daemon(run, 'kvd', '--no-auth', '--engine', 'memory', env=run.with_trouble())
    argv = ('paymentd', '--insecure-plaintext', '--kv', store.ipc, '--model', model,
            '--tokens', 'tokens', '--secrets', 'secrets')
    if not (victim := try_daemon(run, *argv, victim=True)):
        (run.folder / 'minute-later').touch()  # don't wait for a lease that it couldn't revoke
    server = victim or daemon(run, *argv)
    run.survive(lambda: pay_and_refund(run, server))
    run.end(server, SIGTERM)


SCENARIOS = {
    'paymentd': Scenario('paymentd', partial(payment, 'calls')),
    'paymentd-actors': Scenario('paymentd', partial(payment, 'actors')),
}
