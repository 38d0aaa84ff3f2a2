"""Test the sweep on the faults of planted.c: check.py BUILD_FOLDER"""
import os
import re
import subprocess
import sys
from pathlib import Path

PLANTED = {'crashes': 'CRASH', 'miscounts': 'WRONG', 'blames': 'MESSAGE', 'gives_up': 'DEAD', 'sleeps': 'HANG',
           'loses_descriptor': 'LEAK', 'loses_memory': 'LEAK'}


def sweep(*flags: str) -> str:
    done = subprocess.run([sys.executable, '-B', Path(__file__).with_name('main.py'), sys.argv[1],
                           '--scenarios', 'selftest', *flags],
                          env={**os.environ, 'TEST_EVIDENCE': ''}, stdout=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 1, done
    return done.stdout


def findings(output: str) -> dict[str, tuple[str, str]]:
    """Map each function with a wrong run to its verdict and its fault."""
    pattern = r'^FAIL  ([A-Z]+) planted:.*?^  fault: [^<]*< (\w+).*?^  again: make torture ONLY=planted FAULT=(\S+)'
    return {function: (verdict, fault) for verdict, function, fault in re.findall(pattern, output, re.M | re.S)}


def main() -> None:
    output = sweep('--fault', 'malloc,ENOMEM,once')
    found = findings(output)
    assert {function: verdict for function, (verdict, _) in found.items()} == PLANTED, output
    print('each planted fault gets its verdict')

    output = sweep('--fault', found['crashes'][1])
    assert findings(output) == {'crashes': found['crashes']}, output
    print('the printed fault repeats its run alone')

    output = sweep()
    assert 'blames' in findings(output), output
    assert re.findall(r'^FAIL  planted\.sites:(\d+)', output, re.M) == ['4', '5'], output
    print('the fixed part has the named sites, and rejects those that are gone')


if __name__ == '__main__':
    main()
