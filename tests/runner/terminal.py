#!/usr/bin/python3
"""Run a command as somebody types it: in a shell on a terminal of 80x24.

    terminal.py COMMAND...

It has to end by itself, with exit code 0, and to leave no process. If not, the last screen is
printed. For typed.py this is a module.
"""
import contextlib
import ctypes
import fcntl
import os
import pty
import re
import select
import shlex
import signal
import struct
import sys
import termios
import time

import evidence

# Without a line for so long something waits for an answer that nobody gives.
STILL_S = 180
PROMPT = re.compile(rb'\[(\d+)\] \$ ')  # with the exit code of the last command
ESCAPE = re.compile(r'\x1b\[[0-9;?]*[A-Za-z]')  # colours and cursor movements


class Failed(Exception):
    """What was typed did not do what it should. The text has the last screen."""


def adopt_orphans():
    """From here on each process that a command leaves behind is a child of this one."""
    ctypes.CDLL(None).prctl(36, 1)  # PR_SET_CHILD_SUBREAPER


def descendants():
    """The command lines of all processes that came of this one, by their ids."""
    parents = {}
    for name in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open(f'/proc/{name}/stat', encoding='latin-1') as file:
                state, parent = file.read().rpartition(')')[2].split()[:2]
            if state == 'Z' and int(parent) == os.getpid():
                os.waitpid(int(name), os.WNOHANG)
            elif state != 'Z':
                parents[int(name)] = int(parent)
        except (OSError, ValueError):
            pass  # it has just ended
    found = {}
    todo = [os.getpid()]
    while todo:
        parent = todo.pop()
        for pid in [p for p in parents if parents[p] == parent]:
            todo.append(pid)
            try:
                with open(f'/proc/{pid}/cmdline', encoding='latin-1') as file:
                    found[pid] = file.read().replace('\0', ' ').strip()
            except OSError:
                pass
    return found


class Terminal:
    """A terminal with a shell. USER, of pwd, is whose it is; else it is ours."""

    def __init__(self, folder='.', user=None, environment=None):
        self.place = folder, user, environment
        environment = dict(environment or os.environ, TERM='xterm', PS1='[$?] $ ')
        self.seen = b''
        self.done = 0  # where the output of the last command begins
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # which Python ignores
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # which a script's background job ignores
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack('4H', 24, 80, 0, 0))
            if user is not None:
                os.fchown(0, user.pw_uid, -1)
                os.setgroups([])
                os.setgid(user.pw_gid)
                os.setuid(user.pw_uid)
            os.chdir(folder)
            os.execve('/bin/bash', ['bash', '--norc', '--noediting', '-i'], environment)
        self.wait(PROMPT)

    def another(self):
        """One more, for the same user."""
        return Terminal(*self.place)

    def screen(self):
        """The last lines as one would read them."""
        text = ESCAPE.sub('', self.seen.decode(errors='replace'))
        lines = [line.rstrip('\r').rpartition('\r')[2] for line in text.split('\n')]
        return '\n'.join(lines[-24:])

    def output(self):
        """What the last command has printed so far."""
        return ESCAPE.sub('', self.seen[self.done:].decode(errors='replace')).replace('\r\n', '\n')

    def wait(self, pattern, limit_s=900):
        """Wait until the output of the last command has a pattern."""
        end = time.monotonic() + limit_s
        while True:
            match = re.search(pattern, self.seen[self.done:])
            if match:
                return match
            left_s = min(STILL_S, end - time.monotonic())
            if left_s <= 0:
                raise Failed(f'has not ended after {limit_s} s')
            if not select.select([self.fd], [], [], left_s)[0]:
                raise Failed(f'stands still at "{self.screen().splitlines()[-1]}"')
            try:
                self.seen += os.read(self.fd, 65536)
            except OSError:
                raise Failed('has ended the shell') from None

    def type(self, keys):
        """Press keys."""
        os.write(self.fd, keys.encode())

    def begin(self, line):
        """Type a command."""
        self.done = len(self.seen)
        self.type(line + '\n')

    def end(self, wanted=0):
        """Wait for the end of the command, and expect an exit code."""
        code = int(self.wait(PROMPT)[1])
        if code != wanted:
            raise Failed(f'ended with exit code {code}, not {wanted}')

    def run(self, line, wanted=0):
        """Type a command and wait for its end."""
        self.begin(line)
        self.end(wanted)

    def close(self):
        """Close the window, whatever runs in it."""
        os.close(self.fd)


def expect_nothing_left(*terminals, limit_s=60):
    """Expect that all has ended that was typed, but for the shells of some terminals."""
    shells = [terminal.pid for terminal in terminals]
    end = time.monotonic() + limit_s
    while left := {p: line for p, line in descendants().items() if p not in shells}:
        if time.monotonic() > end:
            raise Failed('leaves behind: ' + '; '.join(line[:40] for line in left.values()))
        time.sleep(0.05)


def fail_when_stopped():
    """Who stops this, since it takes too long, learns what the screen shows."""
    def stop(*_):
        raise Failed('was stopped before its end')
    signal.signal(signal.SIGTERM, stop)


def kill_all():
    """End what is still there, if a command did not do as it should."""
    while left := descendants():
        for pid in left:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


def main():
    adopt_orphans()
    fail_when_stopped()
    terminal = None
    try:
        terminal = Terminal()
        terminal.run(shlex.join(sys.argv[1:]))
        expect_nothing_left(terminal)
        print(terminal.output())
    except Failed as error:
        evidence.save()
        print(terminal.screen() if terminal else '', flush=True)
        sys.exit(f'FAIL  on a terminal: {shlex.join(sys.argv[1:])}: {error}')
    finally:
        kill_all()


if __name__ == '__main__':
    main()
