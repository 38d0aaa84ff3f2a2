#!/usr/bin/python3
"""Type what README.md and `make help` show to users, as they do.

On a terminal, in a fresh clone, by a user who is not root: each command has to end by itself,
without a question, and to leave no process and no file of root's. The README comes first, from top
to bottom. A command that is shown must be in TRIED.

Run by root, this installs with the real sudo, into a /usr/local that only its own processes see.
Otherwise it installs into the home folder.
"""
import contextlib
import ctypes
import errno
import glob
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../runner'))
import evidence
from terminal import PROMPT, Failed, Terminal, adopt_orphans, expect_nothing_left, fail_when_stopped, kill_all

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), '../..'))
BUILD = os.path.join(TOP, os.environ.get('BUILD', 'build'))
CTRL_C = '\x03'
MISSING = 'hello-traditional'  # apt has it, and nothing installs it
CLONE_NEWNS = 0x20000
SUITES_THAT_INSTALL = 'installed imports manuals readme released-programs'


def plain(line):
    """For what ends by itself."""
    return lambda typist: typist.run(line)


def make_help(typist):
    """It fits on a terminal, with the prompts before and behind it."""
    typist.run('make help')
    lines = typist.output().splitlines()
    if len(lines) > 24 or max(map(len, lines)) > 80:
        raise Failed('is larger than a terminal')


def make_run(typist):
    """The shop is where the screen says, until Ctrl-C."""
    typist.begin('make run')
    address = typist.wait(rb'http://\S+/shop/')[0].decode()
    typist.wait(rb'/tips\r\n')
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(address, timeout=60) as page:
        if b'<title>' not in page.read():
            raise Failed(f'shows no page at {address}')
    typist.type(CTRL_C)
    typist.end(130)


def kill_make(window):
    """By -9, so that it can tell nobody."""
    os.kill(os.tcgetpgrp(window.fd), signal.SIGKILL)
    window.end(137)
    window.close()


def make_demo(typist):
    """No server outlives it, if make is killed or the window closed."""
    typist.run('make demo')
    for leave in kill_make, Terminal.close:
        expect_nothing_left(typist)
        window = typist.another()
        window.begin('PACE=600 make demo')
        window.type('\n')  # goes on to the servers, and there it stays
        window.wait(rb'petstored: listening on')
        leave(window)


def make_test(typist):
    """No suite needs root, nor do those of `make check` that install the library."""
    for line in 'make test', f"make test ONLY='{SUITES_THAT_INSTALL}'":
        typist.begin(line)
        typist.wait(PROMPT, limit_s=1700)
        typist.end()


def make_deb(typist):
    """Keep the packages for packages.sh, which installs them."""
    typist.run('make deb')
    kept = os.path.join(BUILD, 'deb')
    shutil.rmtree(kept, ignore_errors=True)
    shutil.copytree(os.path.join(typist.place[0], 'build/deb'), kept, ignore=shutil.ignore_patterns('rpcrt'))


def make_cluster(typist):
    """It is open until Ctrl-C."""
    typist.begin('make cluster')
    typist.wait(rb'kvctl watch')
    typist.type(CTRL_C)
    typist.end(130)


def make_lesson(typist):
    """It asks twice, and goes on with any answer."""
    typist.run('make lesson')
    typist.begin('make lesson N=1')
    typist.wait(rb'Your answer.*: $')
    typist.type('\n')
    typist.wait(rb'Enter tells why. $')
    typist.type('\n')
    typist.end()


def make_contract(typist):
    """The server to test is started in the same shell."""
    typist.begin('build/release/bin/kvd --engine memory --no-auth --listen ipc://kv.socket &')
    typist.wait(rb'listening on')
    typist.run('make contract SERVICE=kv TARGET=ipc://kv.socket LEVEL=basic')
    typist.run('kill %1; wait %1')


def make_handout(typist):
    """The archive is where the screen says."""
    typist.run('make handout')
    typist.run('tar -tzf build/rpcrt-course.tar.gz rpcrt-course/bin/raftsim')


def make_mark(typist):
    """It marks, or says why this machine can't."""
    typist.run('sh tests/course/sample.sh groups build/groups; echo kv 1 20 >build/plan')
    typist.run('make mark PLAN=build/plan GROUPS=build/groups 2>&1 | grep -E "^red +20|no sandbox"')


def make_market(typist):
    """It waits for the teacher, until Ctrl-C."""
    typist.begin('touch build/market; make market GROUPS=build/market')
    typist.wait(rb'Press Enter for round 1')
    typist.type(CTRL_C)
    typist.end(130)


def install_lib_at_home(typist):
    """Install without root, and set the variables that make prints."""
    typist.run('make install-lib PREFIX=$HOME/library')
    for line in re.findall(r'(?m)^  (export .*)$', typist.output()):
        typist.run(line)


def quick_start(typist):
    """Its commands work when pasted at once, and again after the server was stopped."""
    typist.run('mkdir ~/hello && cd ~/hello && awk -f ~-/rpcrt/docs/files.awk ~-/README.md')
    for _ in range(2):
        typist.begin(readme_blocks('sh')[1] + 'echo $url/rpc; kill $!; wait $!; echo "stopped with $?"')
        typist.wait(rb'stopped with \d+\r\n.*\$ ')
        for text in *readme_blocks('json')[0].splitlines(), 'http://127.0.0.1:', 'stopped with 0':
            if text not in typist.output():
                raise Failed(f'does not print {text}')
    typist.run('cd -')


def install_with_sudo(typist):
    """Neither make's hints nor sudo alone build anything as root."""
    unbuild = 'rm -r build/release/lib build/release/checked build/man'
    for target in 'install-lib', 'install':
        typist.run(f'{unbuild}; make {target}', 2)
        hint = re.search(r'(?m)^  (.*sudo .*)$', typist.output())
        if not hint:
            raise Failed('prints no command with sudo')
        for line in hint[1], f'{unbuild}; sudo make -j2 {target}':
            typist.run(line)
            expect_own_files(typist)
    # What root has built earlier goes back to the user.
    typist.run(f'{unbuild}; sudo make lib && sudo make install && /usr/local/bin/kvd --version')
    typist.run('sudo make uninstall && test ! -e /usr/local/bin/kvd')


def expect_own_files(typist):
    """Each file in the clone belongs to its owner."""
    folder = typist.place[0]
    other = subprocess.run(['find', folder, '!', '-uid', str(os.stat(folder).st_uid), '-print', '-quit'],
                           check=True, text=True, stdout=subprocess.PIPE).stdout
    if other:
        raise Failed(f"leaves another user's file: {other.strip()}")


# How to try each command. Those that the README doesn't show run after it, in this order.
TRIED = {
    'make demo': make_demo,
    'make test': make_test,
    'make run': make_run,
    'make lib': plain('make lib'),
    'sudo make install-lib': plain('sudo make install-lib'),
    'make demo-kv': plain('make demo-kv'),
    'make cluster': make_cluster,
    'make lesson': make_lesson,
    'make help': make_help,
    'make all': plain('make all'),
    'make install-lib': plain('make install-lib PREFIX=$HOME/library'),
    'make install': plain('make install PREFIX=$HOME/rpcrt'),
    'make uninstall': plain('make uninstall PREFIX=$HOME/rpcrt'),
    'make docs': plain('make docs SPHINX_PYTHON=true'),  # the suite docs runs Sphinx
    'make deb': make_deb,
    'make contract': make_contract,
    'make handout': make_handout,
    'make mark': make_mark,
    'make market': make_market,
    'make clean': plain('make clean'),
}


def readme_blocks(language):
    with open(os.path.join(TOP, 'README.md'), encoding='utf-8') as file:
        return re.findall(rf'^```{language}\n(.*?)^```', file.read(), re.MULTILINE | re.DOTALL)


def plan(has_sudo):
    """Return the steps by name: those of the README, and then what make lists for users."""
    first_screen, _ = readme_blocks('sh')
    shown = [re.sub(r'\s*#.*', '', line) for line in first_screen.splitlines()]
    listed = subprocess.run(['make', '-s', '-C', TOP, 'help', 'ALL='], check=True, text=True,
                            stdout=subprocess.PIPE).stdout
    unknown = {*shown, *re.findall(r'^  (make \S+)', listed, re.MULTILINE)} ^ set(TRIED)
    if unknown:
        sys.exit(f'FAIL  typed.py: no way to try, or no longer shown: {", ".join(sorted(unknown))}')
    steps = {command: TRIED[command] for command in shown} | {'the quick start': quick_start}
    if has_sudo:
        return steps | {'the hints with sudo': install_with_sudo} | TRIED
    print('typed: sudo is not tried, as that needs root and a mount namespace')
    return steps | TRIED | {'sudo make install-lib': install_lib_at_home}


def allow_sudo():
    """Let nobody run make with sudo, in a mount namespace with an overlay on /usr/local and a copy of /etc.

    The overlay keeps a compiler or CMake that is installed there, but hides an earlier kvd.
    The copy takes the rule for sudo, and ldconfig's cache. Returns False if we lack the right.
    """
    if os.getuid() != 0 or TOP.startswith('/usr/local/') or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return False
    subprocess.run(['sh', '-ec', """
        mount --make-rprivate /
        mount -t tmpfs -o mode=755 local /usr/local/src
        cd /usr/local/src
        cp -a /etc etc
        echo 'nobody ALL=(root) NOPASSWD: /usr/bin/make' >>etc/sudoers
        mount --bind etc /etc
        mkdir upper work
        mount -t overlay -o lowerdir=/usr/local,upperdir=upper,workdir=work overlay /usr/local
        rm -f /usr/local/bin/kvd"""], check=True)
    return True


def without_packages(typist, folder):
    """The first line has what an administrator types, and nobody is asked who is not there."""
    path = os.path.join(folder, '.ci/packages')
    with open(path, encoding='utf-8') as file:
        packages = file.read()
    with open(path, 'w', encoding='utf-8') as file:
        file.write(re.sub('(?m)^(#: core .*)$', rf'\1\n{MISSING}', packages))
    # A sudo that asks, unless it may not, and lets nobody do anything.
    programs = os.path.join(folder, '../bin')
    os.mkdir(programs)
    with open(os.path.join(programs, 'sudo'), 'w', encoding='utf-8') as file:
        file.write('#!/bin/sh\n[ "$1" = -n ] || { echo Password: && read -r _; }\nexit 1\n')
        os.chmod(file.fileno(), 0o755)
    path_set = 'PATH=$HOME/bin:$PATH '
    for line in ('make', 'make run', 'make lesson N=1', 'make install PREFIX=$HOME/rpcrt', 'make deb',
                 'make test'):
        typist.run(f'{path_set}{line} </dev/null', 2)
        if not re.match(rf'.*\n.* type: apt-get install .*{MISSING}\b', typist.output()):
            raise Failed('does not begin with what to install')
    typist.begin(path_set + 'make demo')
    typist.wait(rb'type: apt-get install .*\r\nPassword:')
    typist.type('\n')
    typist.end(2)
    with open(path, 'w', encoding='utf-8') as file:
        file.write(packages)


def git(*arguments):
    """What git says about the project."""
    return subprocess.run(['git', '-C', TOP, *arguments], check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def clone(folder):
    """The commit that is checked out, and what was changed since."""
    git('clone', '-q', '--depth=1', 'file://' + TOP, folder)
    changed = git('diff', '-z', '--name-only', 'HEAD') + git('ls-files', '-zo', '--exclude-standard')
    for name in filter(None, changed.split('\0')):
        copy = os.path.join(folder, name)
        if os.path.exists(os.path.join(TOP, name)):
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            shutil.copy2(os.path.join(TOP, name), copy)
        elif os.path.exists(copy):
            os.remove(copy)
    # The source of nng need not be downloaded again.
    source = os.path.join(BUILD, 'nng-src/download')
    if os.path.exists(source):
        shutil.copytree(source, os.path.join(folder, 'build/nng-src/download'))


def reuse_objects(folder):
    """Copy the release build's objects and generated code, which take minutes to compile again.

    nng, its transport, the links and the manual pages are still built in the clone. The suite
    debian-13 builds everything from nothing.
    """
    built, copy = os.path.join(TOP, 'build'), os.path.join(folder, 'build')
    if os.environ.get('BUILD', 'build') != 'build':
        return  # the dependency files name another folder
    folders = 'clients', 'codegen', 'gen', 'rpcrt', 'services', 'tests'
    for part in 'gen', 'host', *(f'release/obj/{name}' for name in folders):
        shutil.copytree(os.path.join(built, part), os.path.join(copy, part))
    for stamp in 'flags', 'llhttp-kind':
        shutil.copy(os.path.join(built, 'release', stamp), os.path.join(copy, 'release'))
    now = time.time_ns()
    for parent, _, names in os.walk(copy):
        for name in names:
            os.utime(os.path.join(parent, name), ns=(now, now))


def remove_stale_sockets() -> None:
    """A killed Criterion leaves its socket. Another user's run that gets the same pid can't bind it."""
    for path in glob.glob('/tmp/criterion_*.sock'):
        pid = path.removeprefix('/tmp/criterion_').removesuffix('.sock')
        # The pid may be that of another namespace, so ask the socket too.
        with contextlib.suppress(FileNotFoundError), socket.socket(socket.AF_UNIX) as probe:
            if not os.path.exists(f'/proc/{pid}') and probe.connect_ex(path) == errno.ECONNREFUSED:
                os.remove(path)


def users_path():
    """The usual folders, behind those in which we find the compiler, CMake and Node.js."""
    ours = {os.path.dirname(shutil.which(tool) or '') for tool in ('gcc', 'cmake', 'node')}
    usual = ['/usr/local/bin', '/usr/bin', '/bin']
    return ':'.join([folder for folder in os.get_exec_path() if folder in ours - {*usual}] + usual)


def open_terminal(home):
    """In a clone in somebody's home: nobody's, if root runs this."""
    folder = os.path.join(home, 'rpcrt')
    clone(folder)
    reuse_objects(folder)
    user = pwd.getpwnam('nobody' if os.getuid() == 0 else pwd.getpwuid(os.getuid()).pw_name)
    if os.getuid() == 0:
        remove_stale_sockets()
        subprocess.run(['chown', '-R', f'{user.pw_uid}:{user.pw_gid}', home], check=True)
    environment = {'HOME': home, 'USER': user.pw_name, 'LOGNAME': user.pw_name, 'SHELL': '/bin/bash',
                   'PATH': users_path(), 'LANG': 'C.UTF-8',
                   # Save time with short pauses and larger packages.
                   'PACE': '1', 'DPKG_DEB_COMPRESSOR_LEVEL': '1',
                   # Don't crowd out the suites that run beside this one.
                   'TEST_JOBS': '2'}
    return Terminal(folder, user if os.getuid() == 0 else None, environment)


def keep_evidence(home):
    """Save the stacks of what still runs, and what failed suites have left in the clone."""
    subprocess.run([sys.executable, '-B', os.path.join(TOP, 'tests/runner/evidence.py')], check=False)
    failures = os.path.join(home, 'rpcrt/build/failures')
    if 'TEST_EVIDENCE' in os.environ and os.path.isdir(failures):
        shutil.copytree(failures, os.path.join(os.environ['TEST_EVIDENCE'], 'make-test'))


def main():
    planned = plan(allow_sudo())
    adopt_orphans()
    fail_when_stopped()
    command = 'a terminal'
    typist = None
    with tempfile.TemporaryDirectory(prefix='typed.') as home:
        try:
            typist = open_terminal(home)
            command = 'make without packages'
            without_packages(typist, typist.place[0])
            for command, steps in planned.items():
                started = time.monotonic()
                steps(typist)
                expect_nothing_left(typist)
                expect_own_files(typist)
                print(f'{command:22} {time.monotonic() - started:4.0f} s', flush=True)
        except Failed as error:
            evidence.save()
            print(typist.screen() if typist else '', flush=True)
            keep_evidence(home)
            sys.exit(f'FAIL  {command}: {error}')
        finally:
            kill_all()


if __name__ == '__main__':
    main()
