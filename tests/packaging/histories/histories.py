"""Draw projects and histories of compatible edits, and check them against an installed rpcrt.

    PREFIX=/usr/local python3 histories.py 0 1 2 [--steps 4] [--edits 2] [--keep FOLDER]

A seed fixes the project and its history; any 12 seeds in a row cover each build system and form.
Prints one line of JSON for each step, and exits with 1 if one has a fault. ccache makes it faster.
Files may have editions if the protoc on the PATH knows them.

a  The incremental build gives what a clean one gives, and a second build does nothing.
   Old headers may stay, but a source that needs one fails to build.
b  The user's unchanged source compiles, except for the errors that schemas.md predicts.
c  With the rebuilt library, an old program gives the same results, or the loader stops it.
d  Old and new clients and servers agree, in binary and JSON.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from random import Random
from time import sleep

import programs
from builds import FORMS, PREFIX, PROGRAMS, SYSTEMS, Build
from schema import Schema

PRODUCT = re.compile(r".*\.(pb-c|rpc|client|server)\.[ch]|client|server|libapi\.so")


@dataclass
class Step:
    edits: list[str]
    faults: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


@dataclass
class Exchange:
    """What a client and a server have printed."""

    status: int
    client: set[str]
    server: set[str]

    def of(self, methods: set[str]) -> set[str]:
        return {line for line in self.client if line.split()[0] in methods}


def environment(libraries: Path) -> dict[str, str]:
    return os.environ | {"LD_LIBRARY_PATH": f"{libraries}:{PREFIX}/lib"}


class Server:
    def __init__(self, addresses: list[str], output: int) -> None:
        self.addresses = {"binary": addresses[0], "JSON": addresses[1].replace("http", "connect")}
        self.output = output

    def call(self, release: Path, encoding: str = "binary", libraries: Path | None = None) -> Exchange:
        done = subprocess.run([release / "client", self.addresses[encoding]], env=environment(libraries or release),
                              capture_output=True, text=True, errors="replace", timeout=120, check=False)
        try:
            seen = os.read(self.output, 1 << 20).decode(errors="replace")
        except BlockingIOError:
            seen = ""
        return Exchange(done.returncode, set(done.stdout.splitlines()), set(seen.splitlines()))


@contextmanager
def serve(release: Path, libraries: Path | None = None) -> Iterator[Server | None]:
    with subprocess.Popen([release / "server"], env=environment(libraries or release),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            assert process.stdout is not None
            addresses = process.stdout.readline().decode().split()
            started = len(addresses) == 2 and all("//127.0.0.1:" in a for a in addresses)
            os.set_blocking(process.stdout.fileno(), False)
            yield Server(addresses, process.stdout.fileno()) if started else None
        finally:
            process.kill()


class Project:
    def __init__(self, seed: int, home: Path) -> None:
        self.random = Random(seed)
        self.schema = Schema(self.random, editions=not subprocess.getoutput("protoc --version").startswith("libprotoc 3."))
        ninja, list_all, own_googleapis, self.init_macro = (self.random.random() < p for p in (0.6, 0.5, 0.3, 0.6))
        self.build = Build(SYSTEMS[seed % 3], FORMS[seed % 4], ninja, list_all, own_googleapis, self.schema.draw_options())
        self.home, self.root = home, home / "project"
        self.written: dict[str, str] = {}
        self.sources: dict[str, str] = {}
        self.log = ""

    def write(self) -> None:
        files = self.build.files(self.schema) | self.sources
        for name in self.written.keys() - files.keys():
            (self.root / name).unlink()
        for name, text in files.items():
            path = self.root / name
            if self.written.get(name) != text or not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text)
        self.written = files

    def compile(self, install: bool = True) -> str:
        """Build, and return the first error, or "" for none."""
        self.write()
        env = environment(self.root / "to/lib") | {
            "PATH": f"{PREFIX}/bin:{os.environ['PATH']}", "CMAKE_PREFIX_PATH": f"{PREFIX}:{self.root}/to",
            "PKG_CONFIG_PATH": f"{PREFIX}/lib/pkgconfig:{self.root}/to/lib/pkgconfig", "LC_ALL": "C",
            "CC": "ccache cc" if shutil.which("ccache") else "cc", "CCACHE_BASEDIR": str(self.root), "CCACHE_DEPEND": "1",
            "CCACHE_SLOPPINESS": "include_file_mtime,include_file_ctime",
            # Some linkers write DT_RPATH by default, which would beat the LD_LIBRARY_PATH that chooses a release.
            "LDFLAGS": "-Wl,--enable-new-dtags",
            "CFLAGS": "-O0 -Werror=implicit-function-declaration -Wno-deprecated-declarations"}
        done = subprocess.run(self.build.command(install), shell=True, cwd=self.root, env=env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.log = done.stdout.replace(f"{self.root}/", "")
        errors: list[str] = re.findall(r"(?im)^.*(?:error:|undefined ref|multiple def|\*\*\*|_out:).*", self.log)
        return (errors or [self.log[-300:]])[0][:300] if done.returncode else ""

    def products(self) -> list[Path]:
        return [p for p in self.root.rglob("*") if PRODUCT.fullmatch(p.name) and p.is_file()]

    def compile_clean(self) -> tuple[str, dict[Path, bytes]]:
        """Build at the same path, so that even the programs must have the same bytes."""
        aside = self.root.rename(self.home / "aside")
        result = self.compile(), {p: p.read_bytes() for p in self.products()}
        shutil.rmtree(self.root)
        aside.rename(self.root)
        return result

    def check_builds(self, step: Step) -> None:
        if self.build.system == "cmake" and self.build.installs:
            sleep(1)  # CMake rounds the times of installed files down to whole seconds
        error = self.compile()
        if not error:
            times = {p: p.stat().st_mtime_ns for p in self.products()}
            error = self.compile(install=False)
            if again := [p.name for p, time in times.items() if not p.exists() or p.stat().st_mtime_ns != time]:
                step.faults.append(f"a: a second build writes {min(again)}")
        clean_error, clean = self.compile_clean()
        missing = re.search(r"(?:^|/)(?:client|server)\.c:.*error: (\S+)\.\w+\.h: No such", clean_error)
        moved = "implicit declaration" in clean_error and any(
            edit.startswith("move_type") and " public " not in edit for edit in step.edits)
        if clean_error and not moved and not (missing and f"{missing[1]}.proto" not in self.schema.texts()):
            step.faults.append(f"b: {clean_error}")
        if bool(error) != bool(clean_error):
            step.faults.append(f"a: only the {'incremental' if error else 'clean'} build fails: {error or clean_error}")
        elif error and missing and "No such" not in error and not self.build.keeps_old_code:
            step.faults.append(f"a: an old header was used: {error}")
        elif not error:
            if other := [p.name for p, data in clean.items() if not p.exists() or p.read_bytes() != data]:
                step.faults.append(f"a: a clean build has another {', '.join(sorted(other))}")
            step.faults += ["a: old files stay"] * bool(set(self.products()) - clean.keys() and not self.build.keeps_old_code)

    def release(self, step: Step, folder: Path) -> bool:
        """Adapt the programs to the schema, and keep them with their library."""
        self.sources = {self.build.sources + "client.c": programs.client(self.schema, self.init_macro),
                        self.build.sources + "server.c": programs.server(self.schema)}
        if error := self.compile():
            step.faults.append(f"a: programs for this schema don't build: {error}")
            return False
        folder.mkdir()
        libraries = self.root / ("to/lib" if self.build.installs else self.build.binaries)
        for path in [*(self.root / self.build.binaries / p for p in PROGRAMS), *libraries.glob("libapi*.so*")]:
            if path.is_file():
                shutil.copy(path, folder)
        return True

    def check_programs(self, step: Step, old: Path, new: Path, raised: bool) -> None:
        with serve(old) as old_server, serve(new) as new_server:
            assert old_server and new_server, "a server hasn't started"
            before, after = old_server.call(old), new_server.call(new)
            if after.status or after.client - {"started"} != after.server:
                step.faults.append("d: the new programs disagree with each other")
            methods = {line.split()[0] for line in before.client}
            for encoding, kept in (("binary", after), ("JSON", before)):
                if new_server.call(old, encoding) != before:
                    step.faults.append(f"d: old client, new server, {encoding}")
                got = old_server.call(new, encoding)
                if got.status or got.server != before.server or got.of(methods) != kept.of(methods):
                    step.faults.append(f"d: new client, old server, {encoding}")
            if self.build.form in ("shared", "shipped"):
                self.judge(step, raised, "client", before, old_server.call(old, libraries=new))
                if self.build.system != "make" or self.build.installs:  # or the server has its own code
                    with serve(old, libraries=new) as mixed:
                        self.judge(step, raised, "server", before, mixed.call(old) if mixed else None)

    def judge(self, step: Step, raised: bool, who: str, before: Exchange, got: Exchange | None) -> None:
        """An old program may stop halfway only if its library has kept its soname."""
        outcome = ("is the same" if got == before else "is refused" if not got or not got.client
                   else "starts, and then lacks a symbol" if got.status == 127
                   else "crashes" if got.status else "has other results")
        has_new_soname = raised or (self.build.system != "meson" and self.build.installs)
        is_right = outcome.startswith("is ") or (outcome.startswith("starts") and not has_new_soname)
        (step.notes if is_right else step.faults).append(
            f"c: version {'raised' if raised else 'not raised'}: the old {who} {outcome}")

    def history(self, steps: int, edits: int) -> Iterator[Step]:
        for n in range(steps + 1):
            step = Step([self.schema.edit() for _ in range(edits if n else 0)])
            raised = self.random.random() < 0.6 and self.build.form == "shipped"
            self.build.version += raised
            if n:
                self.check_builds(step)
            released = self.release(step, self.home / f"release{n}")
            if n and released:
                self.check_programs(step, self.home / f"release{n - 1}", self.home / f"release{n}", raised)
            yield step
            if not released:
                return


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("seeds", type=int, nargs="+")
    parser.add_argument("--steps", type=int, default=4)
    parser.add_argument("--edits", type=int, default=2, help="in each step")
    parser.add_argument("--keep", type=Path, help="work in KEEP/SEED, which must be new, and leave it")
    args = parser.parse_args()
    failed = False
    for seed in args.seeds:
        with tempfile.TemporaryDirectory() as scratch:
            project = Project(seed, Path(args.keep or scratch, str(seed)).resolve())
            project.home.mkdir(parents=True)
            for n, step in enumerate(project.history(args.steps, args.edits)):
                where = {"seed": seed, "step": n, "system": project.build.system, "form": project.build.form}
                print(json.dumps(where | asdict(step)), flush=True)
                failed |= bool(step.faults)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
