"""Press Tab in zsh and in fish, with the completion that rpcctl prints.

python3 tests/clients/shells.py PROGRAMS
"""

import os
import pty
import re
import subprocess
import sys
import tempfile
from pathlib import Path

# A line up to the cursor, and what Tab makes of it. The folder has the file "only.pem".
CASES = [
    ("kvctl de", "kvctl del "),
    ("kvctl promote --ack=s", "kvctl promote --ack=semi-sync "),
    ("payctl token new m", "payctl token new merchant "),
    ("rpcproxy --up dr", "rpcproxy --up drop="),
    ("paymentd --listen tl", "paymentd --listen tls+tcp://"),
    ("petctl --tls-ca on", "petctl --tls-ca only.pem "),
]

# Ctrl-T completes the line, prints it and starts a new one.
ZSHRC = """
source <(rpcctl completion zsh)
show() { zle complete-word; print -r -- "<<$BUFFER>>"; BUFFER= }
zle -N show
bindkey '^T' show
zle-line-init() { print '<<ready>>' }
zle -N zle-line-init
"""


def next_shown(terminal: int) -> str:
    text = b""
    while not (found := re.search(rb"<<(.*)>>", text)):
        try:
            byte = os.read(terminal, 1)
        except OSError:
            byte = b""
        if not byte:
            raise SystemExit(f"shells: zsh has ended: {text!r}")
        text += byte
    return found[1].decode()


def in_zsh(home: Path) -> list[str]:
    # -u: don't ask about folders of this machine that others can write to.
    (home / ".zshrc").write_text(f"autoload -Uz compinit; compinit -u -D{ZSHRC}")
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvp("zsh", ["zsh", "--no-globalrcs", "-i"])
    next_shown(terminal)
    lines = []
    for line, _ in CASES:
        os.write(terminal, f"{line}\x14".encode())
        lines.append(next_shown(terminal))
    os.kill(pid, 9)
    os.waitpid(pid, 0)
    return lines


def in_fish(line: str) -> list[str]:
    script = "rpcctl completion fish | source; complete --do-complete $argv[1]"
    said = subprocess.check_output(["fish", "--no-config", "-c", script, line], text=True)
    return [word.partition("\t")[0] for word in said.splitlines()]


def main() -> None:
    path = f"{Path(sys.argv[1]).resolve()}:{os.environ['PATH']}"
    with tempfile.TemporaryDirectory() as home:
        os.environ.clear()
        os.environ.update(PATH=path, HOME=home, TERM="xterm")
        os.chdir(home)
        Path("only.pem").touch()
        for (line, wanted), got in zip(CASES, in_zsh(Path(home))):
            if got != wanted:
                raise SystemExit(f"shells: zsh completes '{line}' as '{got}', not '{wanted}'")
            if (words := in_fish(line)) != wanted.split()[-1:]:
                raise SystemExit(f"shells: fish completes '{line}' with {words}")


main()
