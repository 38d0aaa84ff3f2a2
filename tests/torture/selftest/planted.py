"""Judge planted.c as the library's client is judged."""
from leaks import LEAK_CHECK
from run import Run, Scenario
from scenarios.library import command, finish


def planted(run: Run) -> None:
    run.clock.speed = 30  # the program has no timers to wait for
    program = run.start('torture-planted', victim=True, env=LEAK_CHECK)
    run.survive(lambda: command(run, program, 'c'))
    finish(run, program)


SCENARIOS = {'planted': Scenario('torture-planted', planted)}
