"""Fail on purpose with the fixture of the accidents, for check.py.

usage: failing.py PROGRAMS CASE
"""
import os
import signal
import sys
from pathlib import Path

import ground as fixture


def main(programs: str, case: str) -> None:
    with fixture.open_ground(case, Path(programs)) as ground:
        kvd = ground.kvd('kvd', '--engine', 'memory')
        fixture.wait_for('it answers', kvd.get)
        if case.startswith('late'):
            answers = [True, False]
            fixture.wait_for('a step', answers.pop, 0)
        if case in ('late_frozen', 'late_stubborn', 'late_lost'):
            fixture.PATIENCE_S = 0.1
        if case == 'late_frozen':
            kvd.send(signal.SIGSTOP)
            os.waitid(os.P_ALL, 0, os.WSTOPPED)
        if case == 'late_lost':
            fixture.wait_for('the key is there', lambda: ground.kvctl('kvd', 'get', 'key').stdout, 0)
        if case.endswith('crashed') and kvd.process:
            kvd.send(signal.SIGABRT)
            kvd.process.wait()
        if case == 'report':
            kvd.log_file().write_text('a.c:1:1: runtime error: on purpose\n')
    fixture.fail_if_late()


main(*sys.argv[1:])
