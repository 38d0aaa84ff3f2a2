"""A certificate reload. If it reports success, the new files count. Otherwise nothing changes."""
from functools import partial

from run import Run, Scenario
from scenarios.library import TRANSPORTS, command, finish, install, start_client, start_server


def server_reload(listen: str, scheme: str, run: Run) -> None:
    def expect_certificate(name: str) -> None:
        install(run, name, 'ca')
        client = start_client(run, scheme, address)
        run.until(lambda: command(run, client, 'c'))
        command(run, client, 'f')

    run.lift()
    install(run, 'old', 'key', 'cert', 'ca')
    server, address = start_server(run, listen, True)
    connected = start_client(run, scheme, address)
    run.until(lambda: command(run, connected, 'c'))
    install(run, 'new', 'key', 'cert')
    run.arm()
    reloaded = command(run, server, 'r')
    run.lift()
    if not reloaded:
        expect_certificate('old')
        run.until(lambda: command(run, server, 'r'))
    expect_certificate('new')
    # This client trusts only the old certificate, so its connection must have stayed open.
    run.until(lambda: command(run, connected, 'c'))
    command(run, connected, 'f')
    finish(run, server)


def client_reload(listen: str, scheme: str, run: Run) -> None:
    """The channel connects at its first call, so that call shows which CA it trusts."""
    run.lift()
    install(run, 'old', 'key', 'cert', 'ca')
    server, address = start_server(run, listen)
    client = start_client(run, scheme, address, True)
    install(run, 'new', 'key', 'cert', 'ca')
    run.arm()
    reloaded = command(run, client, 'r')
    run.lift()
    if reloaded:
        run.until(lambda: command(run, server, 'r'))
    run.until(lambda: command(run, client, 'c') and command(run, client, 'r'))
    finish(run, client)


SCENARIOS = {f'{side}-reload-{name}': Scenario(f'torture-{side}', partial(play, *TRANSPORTS[name]))
             for side, play in (('server', server_reload), ('client', client_reload)) for name in ('tls', 'grpcs')}
