"""Move more than session_bytes_max between today's and a released program: see peers.sh.

    bulk.py TODAY RELEASED COMMIT

No call may fail, whichever end is the released one.
"""
import itertools
import subprocess
import sys

KIB = 1 << 10
MIB = 1 << 20
PATIENCE_S = 300
# By the server's limit; 0 is the default. bulk_peer.c explains the steps.
STEPS = {
    0: [f'Store:48:{3 * MIB}:1', f'Upload:24:{3 * MIB}:1', f'Download:24:{3 * MIB}:1', f'Fetch:32:{3 * MIB}:2'],
    16 * MIB: [f'{method}:100:{512 * KIB}:1' for method in ('Store', 'Upload', 'Download')],
}
MANY_REPLIES = f'Fetch:100:{512 * KIB}:2'


def passes(server: str, client: str, scheme: str, limit: int, steps: list[str]) -> bool:
    address = 'tcp://127.0.0.1:0' if scheme == 'tcp' else 'http://127.0.0.1:0'
    with subprocess.Popen([server, 'serve', address, str(limit)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        assert process.stdout
        port = int(process.stdout.readline().rsplit(':', 1)[1])
        return subprocess.run([client, f'{scheme}://127.0.0.1:{port}', *steps], stdout=subprocess.DEVNULL,
                              timeout=PATIENCE_S, check=False).returncode == 0


def main() -> None:
    today, released, commit = sys.argv[1:]
    pairings = {f'a client of {commit}': (today, released), f'a server of {commit}': (released, today)}
    n_failed = 0
    for name, scheme, limit in itertools.product(pairings, ('tcp', 'grpc'), STEPS):
        server, client = pairings[name]
        has_passed = passes(server, client, scheme, limit, [*STEPS[limit], MANY_REPLIES])
        print(f'{"ok" if has_passed else "FAILED"}: {name}, {scheme}, limit {limit}', flush=True)
        n_failed += not has_passed
    sys.exit(n_failed > 0)


if __name__ == '__main__':
    main()
