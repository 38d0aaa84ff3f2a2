"""The build files of a project, as the manual writes them.

The forms are: code in the `program`, a `static` or `shared` library, and a `shipped` one with a version.
Make and CMake install that in to/, for a second project in user/.
"""

import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path

from schema import FOREIGN_TYPES, Schema

PREFIX = Path(os.environ["PREFIX"]).resolve()
SYSTEMS = ["make", "cmake", "meson"]
FORMS = ["program", "static", "shared", "shipped"]
INCLUDE = "include $(shell pkg-config --print-errors --variable=makefile rpcrt)\n"
PROGRAMS = ["client", "server"]
GOOGLEAPIS = PREFIX / "include/rpcrt/googleapis"
PROTOC_INCLUDE = Path(shutil.which("protoc") or "").resolve().parents[1] / "include"


def manual(page: str) -> str:
    return next((PREFIX / "share/doc/rpcrt").rglob(page)).read_text()


def copies_for_meson(schema: Schema) -> dict[str, str]:
    """Return Google's files that need code, which rpcrt doesn't have."""
    used = {FOREIGN_TYPES.get(m.type, "") for d in schema.declarations for m in d.members if isinstance(m.type, str)}
    imported = {path for f in schema.files for path in schema.imports(f)}
    return {path: (folder / path).read_text() for folder, path, among in [
        (PROTOC_INCLUDE, "google/protobuf/source_context.proto", imported),
        (PROTOC_INCLUDE, "google/protobuf/descriptor.proto", used),
        (GOOGLEAPIS, "google/api/field_behavior.proto", used)] if path in among}


@dataclass
class Build:
    system: str
    form: str
    ninja: bool  # for CMake
    list_all: bool  # or only the files with services
    own_googleapis: bool  # the project has a copy of google/api
    options: list[str]  # the plugin's
    version: int = 1

    @property
    def installs(self) -> bool:
        return self.form == "shipped" and self.system != "meson"

    @property
    def keeps_old_code(self) -> bool:
        """Return true if the code of a file that has left stays, in gen/ or among the installed headers."""
        return self.system == "make" or self.installs

    @property
    def sources(self) -> str:
        return "user/" * self.installs

    @property
    def binaries(self) -> str:
        return self.sources + "b/" * (self.system != "make")

    def files(self, schema: Schema) -> dict[str, str]:
        texts = schema.texts()
        protos = [f.path for f in schema.files if self.list_all or schema.has_service(f)]
        if self.system == "meson":
            texts |= copies_for_meson(schema)
            protos = list(texts)
        if self.own_googleapis:
            texts |= {f"google/api/{p.name}": p.read_text()
                      for p in (GOOGLEAPIS / "google/api").glob("*.proto")}
        if self.system == "meson":
            return texts | self.meson(protos)
        write = self.make if self.system == "make" else self.cmake
        return {f"idl/{path}": text for path, text in texts.items()} | write(" ".join(protos))

    def make(self, protos: str) -> dict[str, str]:
        head = f"IMPORT_DIRS := idl\nPROTOS := {protos}\n" + "CLIENT_LIBRARY := api\n" * (self.form != "program")
        head += f"RPCRT_OPTIONS := {' '.join(self.options)}\n"
        programs = "PROGRAMS := client server\n"
        if self.installs:
            return {"Makefile": f"{head}LIBRARY_VERSION := 1.{self.version}.0\n{INCLUDE}",
                    "user/Makefile": f"{programs}RPCRT_PACKAGES := api rpcrt-http\n{INCLUDE}"}
        rule = (f"client: client.o libapi.{'a' if self.form == 'static' else 'so'}\n"
                "\t$(CC) $(LDFLAGS) -o $@ $(filter-out libshared.a,$^) -Wl,-rpath,$(CURDIR) $$(pkg-config --libs rpcrt-http)\n")
        return {"Makefile": head + programs + INCLUDE + rule * (self.form != "program")}

    def cmake(self, protos: str) -> dict[str, str]:
        head = "cmake_minimum_required(VERSION 4.4)\nproject(p C)\nfind_package(rpcrt REQUIRED)\n"
        what = f"PROTOS {protos} IMPORT_DIRS idl FOLLOW_IMPORTS OPTIONS {' '.join(self.options)}"
        linked = "api" * (self.form != "program")
        programs = "".join(f"add_executable({p} {p}.c)\ntarget_link_libraries({p} {linked} rpcrt::http)\n"
                           + f"rpcrt_generate(TARGET {p} {what})\n" * (not linked) for p in PROGRAMS)
        what += " INSTALL_HEADERS include/api" * self.installs
        kind = "STATIC" if self.form == "static" else "SHARED"
        library = f"add_library(api {kind})\nrpcrt_generate(TARGET api {what})\n" * bool(linked)
        if not self.installs:
            return {"CMakeLists.txt": head + library + programs}
        install = "install(TARGETS api EXPORT apiConfig DESTINATION lib)\ninstall(EXPORT apiConfig DESTINATION lib/cmake/api)\n"
        library += f"set_target_properties(api PROPERTIES SOVERSION {self.version})\n"
        return {"CMakeLists.txt": head + library + install,
                "user/CMakeLists.txt": head + "find_package(api REQUIRED)\n" + programs}

    def meson(self, protos: list[str]) -> dict[str, str]:
        text = "project('p', 'c')\n" + re.findall(r"(?ms)^rpcrt = dependency.*?(?=^hello =)", manual("building.md"))[0]
        shipped = self.form == "shipped"
        for option in self.options:
            text = text.replace("'@INPUT@'", f"'--rpcrt_opt={option}', '@INPUT@'")
        text += f"code = generate.process({protos}, preserve_path_from: meson.current_source_dir())\n"
        use = "code"
        if self.form != "program":
            kind, version = "static" if self.form == "static" else "shared", f", soversion: {self.version}" * shipped
            text += f"api = {kind}_library('api', code, dependencies: rpcrt{version})\n"
            use = "link_with: api, include_directories: api.private_dir_include()"
        return {"meson.build": text + "".join(
            f"executable('{p}', '{p}.c', {use}, dependencies: dependency('rpcrt-http'))\n" for p in PROGRAMS)}

    def command(self, install: bool) -> str:
        if self.system == "meson":
            return "{ [ -f b/build.ninja ] || meson setup b --buildtype=plain; } && ninja -j2 -C b"
        if self.system == "make":
            build, put = "make -s -j2", "make -s install PREFIX=$PWD/to"
        else:
            build = f"{{ [ -d b ] || cmake -B b {'-GNinja' * self.ninja}; }} && cmake --build b -j2"
            put = "cmake --install b --prefix $PWD/to"
        return " && ".join([build, *[put] * install, "cd user", build]) if self.installs else build
