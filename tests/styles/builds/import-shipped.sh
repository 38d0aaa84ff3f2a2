# A .proto imports a shipped library, and repeats none of its options. The importer is shipped too, and
# a third project, which names only the second, imports both and makes a call. That works with make, with
# CMake, and with CMake for make's libraries. No library's short name reaches another project's files.
# shellcheck disable=SC2016 # make and CMake expand the variables
proto notes/acme/note.proto 'package acme.v1; import "acme/tag.proto"; import "acme/own.proto"; import "plain.proto";
    message Note { string text = 1; Tag tag = 2; Own own = 3; plain.Size size = 4; } service Notes { rpc Add(Note) returns (Note); }'
proto notes/acme/tag.proto 'package acme.v1; enum Tag { NONE = 0; RED = 1; }'
proto notes/acme/own.proto 'package acme.v1; import "protobuf-c/protobuf-c.proto";
    option (pb_c_file).c_package = "mine"; message Own {}'
proto notes/plain.proto 'package plain; message Size {}'
notes='short_name=acme.v1:notes c_package=acme/tag.proto:tags prefix=acme.v1.Notes:n bytes=acme.v1.Note.text'

# Its own short name covers a package of the first library, too.
proto report/report.proto 'package acme.v1.report; import "acme/note.proto"; import "acme/tag.proto"; import "acme/own.proto";
    import "plain.proto"; import "page.proto"; message Report { Note note = 1; Tag tag = 2; Own own = 3; plain.Size size = 4; plain.Page page = 5; }'
proto report/page.proto 'package plain; message Page {}'
report='short_name=plain:p'

proto app/app.proto 'package acme.v1; import "report.proto"; import "acme/note.proto"; import "page.proto";
    message Job { report.Report report = 1; plain.Page page = 2; } service Desk { rpc Read(Job) returns (Note); }'
cat >app/main.c <<'END'
#include "app.client.h"
#include "app.server.h"
#include <rpcrt/rpcrt.h>
#include <string.h>

static enum rpcrt_code
read_job(void *self, struct rpcrt_ctx *ctx, const Acme__V1__Job *job, Notes__Note *note)
{
    (void)self, (void)ctx;
    note->text = job->report->note->text;
    note->tag = job->report->tag;
    return RPCRT_OK;
}

int
main(void)
{
    static const struct acme_v1_desk_service desk = {.read = read_job};
    Notes__Note note = NOTES__NOTE__INIT;
    P__Page page = P__PAGE__INIT;
    Acme__V1__Report__Report report = ACME__V1__REPORT__REPORT__INIT;
    Acme__V1__Job job = ACME__V1__JOB__INIT;
    const Notes__Note *reply;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    note.text = (ProtobufCBinaryData){3, (uint8_t *)"a\0b"};
    report.note = &note;
    report.tag = TAGS__TAG__RED;
    job.report = &report;
    job.page = &page;
    return rpcrt_server_new(NULL, &server) || acme_v1_desk_serve(server, &desk, NULL) ||
           rpcrt_server_listen(server, "inproc://desk", NULL) || rpcrt_channel_new("inproc://desk", NULL, &channel) ||
           rpcrt_call_new(channel, 60000, &call) || acme_v1_desk_read(call, &job, &reply) ||
           reply->tag != TAGS__TAG__RED || reply->text.len != 3 || memcmp(reply->text.data, "a\0b", 3) != 0;
}
END
# The checksum shows that a build sees the imports' layouts as their libraries do.
mkdir whole
protoc -Inotes -Ireport -Iapp --rpcrt_opt=bytes=acme.v1.Note.text --rpcrt_out=whole app.proto
checksum=$(grep -o 'app_proto__abi[0-9]*' whole/app.rpc.h)

export PKG_CONFIG_PATH="$PWD/made/lib/pkgconfig:$PKG_CONFIG_PATH"
makefile notes/Makefile 'CLIENT_LIBRARY := notes' 'LIBRARY_VERSION := 1' 'PROTOS := acme/note.proto' "RPCRT_OPTIONS := $notes"
makefile report/Makefile 'CLIENT_LIBRARY := report' 'LIBRARY_VERSION := 1' 'PROTOS := report.proto' \
    "RPCRT_OPTIONS := $report" 'RPCRT_PACKAGES := notes'
makefile app/Makefile 'PROGRAMS := main' 'PROTOS := app.proto' 'RPCRT_PACKAGES := report'
quietly make -j2 -C notes install PREFIX="$PWD/made"
quietly make -j2 -C report install PREFIX="$PWD/made"
quietly make -j2 -C app
app/main
grep -q "$checksum" app/gen/app.rpc.h
absent report/gen/acme app/gen/acme app/gen/report.*
quietly make -C app RPCRT_STATIC=yes
app/main
ldd app/main >libraries
fails '^0$' grep -c 'libnotes\|libreport' libraries

cmakelists app 'find_package(PkgConfig)' 'pkg_check_modules(report REQUIRED IMPORTED_TARGET report)' \
    'add_executable(main main.c)' 'target_link_libraries(main PkgConfig::report)' \
    'rpcrt_generate(TARGET main PROTOS app.proto FOLLOW_IMPORTS)'
cmake -GNinja -S app -B mixed
quietly cmake --build mixed
mixed/main
rm -r made

# library NAME PROTO OPTIONS [NEEDED]
library() {
    cmakelists "$1" "${4:+find_package($4 REQUIRED)}" "add_library($1 SHARED)" "${4:+target_link_libraries($1 PUBLIC $4::$4)}" \
        "rpcrt_generate(TARGET $1 PROTOS $2 FOLLOW_IMPORTS OPTIONS $3 INSTALL_HEADERS include/$1)" \
        "install(TARGETS $1 EXPORT targets DESTINATION lib)" "install(EXPORT targets NAMESPACE $1:: DESTINATION lib/cmake/$1)" \
        "install(FILES $1Config.cmake DESTINATION lib/cmake/$1)"
    write "$1/$1Config.cmake" 'include(CMakeFindDependencyMacro)' "find_dependency(${4:-rpcrt})" \
        'include("${CMAKE_CURRENT_LIST_DIR}/targets.cmake")'
    quietly ship "$1" "$1/build"
}
export CMAKE_PREFIX_PATH="$CMAKE_PREFIX_PATH:$PWD/t o" LD_LIBRARY_PATH="$LD_LIBRARY_PATH:$PWD/t o/lib"
mkdir 't o'
ln -s 't o' to
library notes acme/note.proto "$notes"
library report report.proto "$report" notes
cmakelists app 'find_package(report REQUIRED)' 'add_executable(main main.c)' 'target_link_libraries(main report::report)' \
    'rpcrt_generate(TARGET main PROTOS app.proto FOLLOW_IMPORTS)'
cmake -S app -B app/build
quietly cmake --build app/build
app/build/main
grep -q "$checksum" app/build/rpcrt/main/app.rpc.h
absent to/include/report/acme app/build/rpcrt/main/acme app/build/rpcrt/main/report.*

# The first library gets another short name, and the second follows at its next build.
sed -i 's/v1:notes/v1:memo/' notes/Makefile
for name in notes report; do
    quietly make -j2 -C $name install PREFIX="$PWD/made"
done
grep -q Memo__Note report/gen/report.pb-c.h
