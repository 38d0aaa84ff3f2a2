"""Fail each allocation and system call of a scenario in turn, and judge the result; see README.md."""
import argparse
import importlib
import os
import resource
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatchcase
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / 'runner'))

from judge import FILE_SIZE_MAX
from plan import Choice, read_rows
from run import Ground, Scenario
from sweep import Sweep
from symbols import Symbols

RUNS_PER_JOB = 8  # one of them computes, and the others wait


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('build', type=Path, help='the folder of the release build')
    parser.add_argument('only', nargs='*', metavar='SCENARIO', help='a name or pattern')
    parser.add_argument('--all', action='store_true', help='run every fault, not the fixed part')
    parser.add_argument('--at', default='', metavar='INNER<OUTER', help='fail calls below these functions')
    parser.add_argument('--fault', default='', help="a fault's name, or its first fields")
    parser.add_argument('--calls', type=int, default=0, help='how many calls of each site fail')
    parser.add_argument('--jobs', type=int, default=2, help='how many cores to keep busy')
    parser.add_argument('--scenarios', default='scenarios', metavar='FOLDER', help='a folder beside this file')
    return parser.parse_intermixed_args()


def load_scenarios(folder: str, required: list[str]) -> dict[str, Scenario]:
    scenarios: dict[str, Scenario] = {}
    for path in sorted((HERE / folder).glob('[a-z]*.py')):
        scenarios |= importlib.import_module(f'{folder}.{path.stem}').SCENARIOS
    for pattern in required:
        if not any(fnmatchcase(name, pattern) for name in scenarios):
            sys.exit(f'torture: no scenario {pattern}; choose from: {" ".join(scenarios)}')
    return scenarios


def main() -> int:
    arguments = parse_arguments()
    rows = list(read_rows(HERE / arguments.scenarios))
    known = load_scenarios(arguments.scenarios, arguments.only + [row.scenario for row in rows])
    scenarios = {name: scenario for name, scenario in known.items()
                 if any(fnmatchcase(name, pattern) for pattern in arguments.only or ['*'])}
    choice = Choice(not (arguments.all or arguments.at or arguments.fault),
                    arguments.at, arguments.fault, arguments.calls)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_FSIZE, (2 * FILE_SIZE_MAX, 2 * FILE_SIZE_MAX))  # protect the disk
    os.umask(0o077)  # servers reject keys that others can read
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    build = arguments.build.resolve()
    with tempfile.TemporaryDirectory(prefix='torture') as folder:
        ground = Ground(build, Path(folder), Symbols(build), threading.Semaphore(arguments.jobs + 1))
        sweep = Sweep(ground, scenarios, rows, choice)
        pool = ThreadPoolExecutor(RUNS_PER_JOB * arguments.jobs)
        try:
            sweep.run(pool)
        except KeyboardInterrupt:
            sweep.report.table()
            return 130
        finally:
            ground.stopping = True
            pool.shutdown(cancel_futures=True)
            ground.symbols.close()
    print(f'torture: {sweep.report.problems} wrong, in {time.monotonic() - sweep.report.began:.0f} s '
          f'with {sum(os.times()[:4]):.0f} s of CPU time')
    return 1 if sweep.report.problems else 0


if __name__ == '__main__':
    sys.exit(main())
