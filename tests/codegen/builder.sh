#!/bin/sh
# The macros of <rpcrt/build.h> with gcc and clang, in C and C++, on protoc-gen-c's own output:
# right uses compile without a warning and work, and wrong ones don't compile.
# With gcc, a wrong name gives few errors. rpcrt's plugin adds what protoc-gen-c can't give.
#   sh tests/codegen/builder.sh LIBRARY_FOLDER
set -eu
lib=$(cd "$1" && pwd)
include=$PWD/rpcrt/include
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >t.proto <<'END'
syntax = "proto2";
import "small.proto";
import "nameless.proto";
import "protobuf-c/protobuf-c.proto";
enum Size { S = 0; L = 1; }
enum Colour { RED = 0; }
message M {
  optional int32 class = 1;
  optional Size size = 2;
  optional bytes data = 3;
  optional Small small = 4;
  repeated M items = 5;
  repeated string tags = 6;
  map<string, int32> counts = 7;
  map<int32, M> named = 8;
  optional Nameless nameless = 11;
  optional int64 big = 12;
  map<string, string> labels = 13;
  map<string, M> words = 14;
  oneof o { string oneText = 9; M one = 10; }
  optional bool on = 15;
  repeated bool bits = 16;
  map<bool, bool> truths = 17;
  map<bool, Headed> sides = 18;
  optional Headed headed = 19;
}
message Headed {
  option (pb_c_msg).base_field_name = "head";
  optional int32 base = 1;
  optional Headed next = 2;
  repeated Headed items = 3;
  map<int32, int32> pairs = 4;
  oneof o { int32 class = 5; }
}
END
cat >small.proto <<'END'
syntax = "proto2";
option optimize_for = CODE_SIZE;
message Small { optional int32 n = 1; map<int32, int32> pairs = 2; }
END
cat >nameless.proto <<'END'
syntax = "proto2";
import "protobuf-c/protobuf-c.proto";
option (pb_c_file).use_oneof_field_name = true;
message Nameless { oneof value { string text = 1; int64 number = 2; } }
END
protoc -I. -I/usr/include --c_out=. t.proto small.proto nameless.proto protobuf-c/protobuf-c.proto
cc -I. -c t.pb-c.c small.pb-c.c nameless.pb-c.c
cat >right.c <<'END'
#include "t.pb-c.h"
#include <rpcrt/build.h>
#include <string.h>
#ifdef __cplusplus
#include <string>
#define TEXT std::string(40, 'x').c_str()
#else
#define TEXT "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#endif
static int n;
static int count(void) { return n++; }
#define ONCE(x) (count(), x)
static int reads(const M *m) {
    const M *none = NULL;
    Size size = RPCRT_GET(ONCE(m), one->size);
    const char *text = RPCRT_GET(none, onetext);
    return size == SIZE__L && *text == 0 && RPCRT_HAS(ONCE(m), class_) && !RPCRT_HAS(m, onetext) &&
           strcmp(RPCRT_GET(RPCRT_GET(m, one), onetext), TEXT) == 0 &&
           RPCRT_HAS(RPCRT_GET(m, one), o_case) && !RPCRT_HAS(m, one->one->items) &&
           RPCRT_GET(m, data).len == 1 && RPCRT_GET(m, one->one->tags) == NULL &&
           RPCRT_HAS(m->small, n) && RPCRT_GET(m->small, has_n) && /* these need no names */
           !RPCRT_HAS(m, small->n);
}
static int renames_base(struct rpcrt_builder *b) {
    RPCRT_AUTO m = RPCRT_NEW(b, m);
    RPCRT_AUTO headed = RPCRT_MUTABLE(b, m, headed);
    RPCRT_SET(b, headed, base, 1);
    RPCRT_SET(b, RPCRT_ADD(b, headed, items), next->class_, 2);
    RPCRT_PUT(b, RPCRT_MUTABLE(b, headed, next), pairs, 3, 4);
    return RPCRT_GET(m, headed->base) == 1 && RPCRT_HAS(headed, base) &&
           RPCRT_GET(headed->items[0], next->class_) == 2 && headed->next->pairs[0]->value == 4;
}
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
static int takes_wide_bools(struct rpcrt_builder *b, uint64_t mask, int64_t number) {
    struct { uint64_t bits : 40; } narrowed;
    int ok = 1;
    narrowed.bits = mask;
    for (int round = 0; round < 2; round++) { /* the second one has the caches */
        RPCRT_AUTO m = RPCRT_NEW(b, m);
        int before = n;
        RPCRT_SET(b, m, on, ONCE(mask));
        RPCRT_SET(b, m, one->on, narrowed.bits);
        RPCRT_SET(b, m, class_, number);
        RPCRT_PUT(b, m, truths, ONCE(mask), ONCE(mask));
        RPCRT_PUT(b, m, counts, "a", number);
        RPCRT_SET(b, RPCRT_PUT_NEW(b, m, sides, ONCE(mask)), base, mask);
        RPCRT_APPEND(b, m, bits, mask - mask);
        RPCRT_APPEND(b, m, bits, mask);
#ifdef __SIZEOF_INT128__
        __uint128_t huge = mask;
        huge <<= 64;
        RPCRT_SET(b, m, one->one->on, huge);
        ok = ok && m->one->one->on == 1;
#endif
        ok = ok && n == before + 4 && m->on == 1 && m->one->on == 1 && m->class_ == -5 &&
             m->truths[0]->key == 1 && m->truths[0]->value == 1 && m->counts[0]->value == -5 &&
             m->sides[0]->key == 1 && m->sides[0]->value->base == 0 && m->bits[0] == 0 && m->bits[1] == 1;
    }
    return ok;
}
#pragma GCC diagnostic pop
#ifdef __cplusplus
/* One use serves two types, whose fields have different marks. */
template <class Message> void set_class(rpcrt_builder *b, Message *m) { RPCRT_SET(b, m, class_, 0); }
struct Derived : M { Derived() { m__init(this); } };
static int has_templates(rpcrt_builder *b) {
#if __cplusplus >= 201402L
    auto get_class = [](auto *m) { return RPCRT_HAS(m, class_); };
#else
#define get_class(m) RPCRT_HAS(m, class_)
#endif
    int ok = 1;
    for (int round = 0; round < 2; round++) {
        auto m = RPCRT_NEW(b, m);
        auto headed = RPCRT_NEW(b, headed);
        Derived derived;
        set_class(b, m);
        set_class(b, headed);
        set_class(b, &derived);
        ok = ok && get_class(m) && get_class(headed) && derived.has_class_ && headed->o_case == HEADED__O_CLASS;
    }
    return ok;
}
#else
#define has_templates(b) 1
#endif
#if defined(__cplusplus) || __STDC_VERSION__ >= 202311L
#define CAFE u8"caf\u00e9"
static int has_auto_nullptr_and_u8(struct rpcrt_builder *b) {
    auto m = RPCRT_NEW(b, m);
    auto one = RPCRT_MUTABLE(b, m, one);
    auto item = RPCRT_ADD(b, RPCRT_MUTABLE(b, m, one), items);
    auto named = RPCRT_PUT_NEW(b, RPCRT_PUT_NEW(b, m, named, 1), named, RPCRT_GET(m, class_));
    auto word = RPCRT_PUT_NEW(b, m, words, u8"k");
    RPCRT_SET(b, item, onetext, rpcrt_builder_format(b, "%d", 1));
    RPCRT_SET(b, item, onetext, CAFE);
    RPCRT_SET_REF(b, named, onetext, u8"ref");
    RPCRT_SET(b, word, big, INT64_MAX);
    RPCRT_APPEND(b, m, tags, u8"a");
    RPCRT_APPEND_REF(b, m, tags, (u8"b" "c"));
    RPCRT_PUT(b, m, labels, u8"key", u8"value");
    RPCRT_SET(b, one, one->class_, 1);
    RPCRT_SET(b, one, one, nullptr);
    RPCRT_SET_REF(b, m, small, nullptr);
    RPCRT_SET(nullptr, m, class_, 1);
    auto big = RPCRT_GET(m->words[0], value->big);
    auto half = RPCRT_GET(RPCRT_MUTABLE(b, word, one), big) + RPCRT_GET(word, big) / 2;
    auto text = RPCRT_GET(RPCRT_GET(m, one)->items[0], onetext);
    auto has = RPCRT_HAS(RPCRT_GET(m, one), one);
    return rpcrt_builder_check(b) == RPCRT_OK && big == INT64_MAX && half == INT64_MAX / 2 && !has &&
           strcmp(text, "caf\303\251") == 0 && strcmp(named->onetext, "ref") == 0 &&
           strcmp(m->tags[0], "a") == 0 && strcmp(m->tags[1], "bc") == 0 && strcmp(m->words[0]->key, "k") == 0 &&
           strcmp(m->labels[0]->key, "key") == 0 && strcmp(m->labels[0]->value, "value") == 0;
}
#else
#define has_auto_nullptr_and_u8(b) 1
#endif
int main(void) {
    struct rpcrt_builder *b = rpcrt_builder_new();
    RPCRT_AUTO m = RPCRT_NEW(ONCE(b), m);
    Size size = SIZE__L;
    int ok;
    RPCRT_SET(ONCE(b), ONCE(m), class_, n++);
    RPCRT_SET(b, RPCRT_MUTABLE(ONCE(b), RPCRT_ADD(b, ONCE(m), items), one), size, SIZE__L);
    RPCRT_PUT(ONCE(b), ONCE(m), counts, ONCE(TEXT), ONCE(3));
    RPCRT_PUT_NEW(ONCE(b), RPCRT_PUT_NEW(b, ONCE(m), named, ONCE(1)), named, 2);
    RPCRT_SET(b, m, one->size, size);
    RPCRT_SET(b, m, one->onetext, TEXT);
    RPCRT_SET(b, m, data, rpcrt_bytes("a", 1));
    RPCRT_SET(b, RPCRT_MUTABLE(b, m, small), n, 0);
    RPCRT_PUT(b, m, small->pairs, 1, 2);
    ok = rpcrt_builder_check(b) == RPCRT_INTERNAL && /* a path needs names */
         n == 13 && m->has_class_ && m->small->has_n && m->items[0]->one->has_size &&
         strcmp(m->counts[0]->key, TEXT) == 0 && m->counts[0]->has_value &&
         m->named[0]->value->named[0]->key == 2 && m->one->o_case == M__O_ONE_TEXT &&
         strcmp(m->one->onetext, TEXT) == 0;
    ok = ok && reads(m) && n == 15;
    rpcrt_builder_reset(b);
    m = RPCRT_NEW(b, m);
    RPCRT_SET(b, m, one->size, RPCRT_GET(m, size));
    RPCRT_SET(b, m, one, NULL);
    RPCRT_APPEND(b, m, tags, TEXT);
    RPCRT_APPEND_REF(b, m, items, RPCRT_NEW(b, m));
    ok = ok && rpcrt_builder_check(b) == RPCRT_OK && m->o_case == M__O__NOT_SET;
    RPCRT_MUTABLE(b, m, nameless)->value_case = NAMELESS__VALUE_NUMBER;
    m->nameless->number = 7;
    ok = ok && *RPCRT_GET(m, nameless->text) == 0 && has_auto_nullptr_and_u8(b);
    rpcrt_builder_reset(b);
    ok = ok && renames_base(b) && takes_wide_bools(b, UINT64_C(1) << 39, -5) && has_templates(b);
    rpcrt_builder_free(b);
    return !ok;
}
END
# Each line from 4 on must get an error.
cat >wrong.c <<'END'
#include "t.pb-c.h"
#include <rpcrt/build.h>
#define TRY(name) void name(struct rpcrt_builder *b, M *m, const M *fixed, int i, Colour c)
TRY(no_field) { RPCRT_SET(b, m, nothing, 1); }
TRY(int_for_enum) { RPCRT_SET(b, m, size, i); }
TRY(other_enum) { RPCRT_SET(b, m, size, c); }
TRY(other_constant) { RPCRT_SET(b, m, size, COLOUR__RED); }
TRY(string_for_bytes) { RPCRT_SET(b, m, data, "a"); }
TRY(string_for_int) { RPCRT_SET(b, m, class_, "a"); }
TRY(real_for_int) { RPCRT_SET(b, m, class_, 1.5); }
TRY(int_for_string) { RPCRT_APPEND(b, m, tags, i); }
TRY(other_message) { RPCRT_SET(b, m, small, m); }
TRY(set_list) { RPCRT_SET(b, m, tags, m->tags); }
TRY(append_single) { RPCRT_APPEND(b, m, onetext, 'a'); }
TRY(add_string) { RPCRT_ADD(b, m, tags); }
TRY(mutable_list) { RPCRT_MUTABLE(b, m, items); }
TRY(wrong_key) { RPCRT_PUT(b, m, counts, i, 1); }
TRY(null_string) { RPCRT_SET(b, m, onetext, (void *)b); }
TRY(any_pointer) { RPCRT_SET(b, m, one, (void *)b); }
TRY(get_no_field) { (void)RPCRT_GET(fixed, one->nothing); }
TRY(get_index) { (void)RPCRT_GET(fixed, items[i]->size); }
TRY(get_dot) { (void)RPCRT_GET(fixed, one->data.len); }
TRY(get_sum) { (void)RPCRT_GET(fixed, class_ + 1); }
TRY(get_through_list) { (void)RPCRT_GET(fixed, items->size); }
TRY(get_assigned) { RPCRT_GET(m, class_) = 1; }
TRY(has_no_field) { (void)RPCRT_HAS(fixed, one->nothing); }
TRY(has_index) { (void)RPCRT_HAS(fixed, items[0]); }
TRY(buffer_for_string) { RPCRT_SET(b, m, onetext, m->data.data); }
TRY(array_for_string) { static const uint8_t a[] = "a"; RPCRT_APPEND(b, m, tags, a); }
TRY(literal_for_string) { RPCRT_APPEND(b, m, tags, (uint8_t[]){1}); }
TRY(buffer_for_key) { uint8_t a[1] = {1}; RPCRT_PUT_NEW(b, m, words, a); }
TRY(wide_for_string) { RPCRT_SET(b, m, onetext, u"a"); }
TRY(u8_for_bytes) { RPCRT_SET(b, m, data, u8"a"); }
TRY(u8_for_message) { RPCRT_SET(b, m, one, u8"a"); }
TRY(nullptr_for_int) { RPCRT_SET(b, m, class_, nullptr); }
TRY(nullptr_for_bytes) { RPCRT_SET(b, m, data, nullptr); }
TRY(constant) { RPCRT_SET(b, fixed, class_, 1); }
TRY(add_to_constant) { RPCRT_ADD(b, fixed, items); }
TRY(put_into_constant) { RPCRT_PUT(b, fixed, counts, "a", 1); }
TRY(set_no_message) { struct { int size; } s = {0}; RPCRT_SET(b, &s, size, 1); }
TRY(get_no_message) { (void)RPCRT_GET(&m->data, len); }
TRY(mutable_no_message) { struct { M *one; } s = {m}; RPCRT_MUTABLE(b, &s, one); }
TRY(put_new_number) { RPCRT_PUT_NEW(b, m, counts, "a"); }
END
# An int32 shares its C type with a bool, but still gets the warnings of a conversion.
cat >cut.c <<'END'
#include "t.pb-c.h"
#include <rpcrt/build.h>
void constant(struct rpcrt_builder *b, M *m) { RPCRT_SET(b, m, class_, 5000000000); }
void variable(struct rpcrt_builder *b, M *m, int64_t i) { RPCRT_SET(b, m, class_, i); }
END
# One wrong name in each macro.
typos='RPCRT_SET(b,m,klass,1) RPCRT_APPEND(b,m,tag,"a") RPCRT_PUT(b,m,count,"a",1) RPCRT_ADD(b,m,item)
RPCRT_MUTABLE(b,m,two) RPCRT_PUT_NEW(b,m,name,"a") RPCRT_GET(m,one->two) RPCRT_HAS(m,two)'
failed=0
for cc in 'gcc -std=c11' 'gcc -std=c23 -O2' 'clang-22 -std=c11 -ferror-limit=0' 'clang-22 -std=c23 -ferror-limit=0' \
    'g++ -std=c++11 -x c++' 'g++ -std=c++23 -x c++' 'clang++-22 -std=c++23 -x c++ -ferror-limit=0'; do
    case $cc in *++*) more=-Wold-style-cast ;; *) more=-Wbad-function-cast ;; esac
    $cc -I. -I"$include" -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wformat=2 "$more" -Werror -o right right.c \
        -x none ./*.pb-c.o -L"$lib" -lrpcrt -lprotobuf-c
    LD_LIBRARY_PATH=$lib ./right 2>said || { echo "$cc: wrong result"; failed=1; }
    grep -qx "rpcrt: can't read small->n: its .proto has CODE_SIZE" said ||
        { echo "$cc: doesn't report a path without names"; failed=1; }
    # An installed header is a system header, whose warnings compilers hide.
    case $cc in 'clang-22 '*) how=-I ;; *) how=-isystem ;; esac # see RPCRT__STRICT_ENUMS
    LC_ALL=C $cc -I. "$how" "$include" -fsyntax-only wrong.c 2>errors || true
    grep -v 'warning:' errors | grep -o '^wrong\.c:[0-9]*:[0-9]' | cut -d: -f2 >lines
    for line in $(seq 4 "$(wc -l <wrong.c)"); do
        grep -qx "$line" lines || { echo "$cc accepts $(sed -n "${line}p" wrong.c)"; failed=1; }
    done
    LC_ALL=C $cc -I. -I"$include" -Wconversion -fsyntax-only cut.c 2>said
    for line in 3 4; do
        grep -q "^cut\.c:$line:" said || { echo "$cc doesn't warn of $(sed -n "${line}p" cut.c)"; failed=1; }
    done
    for typo in $typos; do
        { head -n 3 wrong.c && echo "TRY(typo) { $typo; }"; } >typo.c
        n=$(LC_ALL=C $cc -I. -I"$include" -fsyntax-only typo.c 2>&1 | grep -c 'error:') || true
        case $cc:$n in g*:[123] | clang*:[1-9]*) ;; *) echo "$cc gives $n errors for $typo" && failed=1 ;; esac
    done
    if grep 'warning:' errors | grep -q enum; then
        echo "$cc only warns about an enum"
        failed=1
    fi
done

# Two C++ plugins have the same inline function, but different versions of a message. Each must
# use its own fields, and be unloaded.
cat >plugin.cc <<'END'
#include "v.pb-c.h"
#include <rpcrt/build.h>
inline int set_and_get() {
    rpcrt_builder *b = rpcrt_builder_new();
    auto v = RPCRT_NEW(b, v);
    RPCRT_SET(b, v, code, 7);
    int code = v->pick_case == V__PICK_CODE ? RPCRT_GET(v, code) : -1;
    rpcrt_builder_free(b);
    return code;
}
static int (*volatile not_inlined)() = set_and_get;
extern "C" int run() { return not_inlined(); }
END
cat >host.c <<'END'
#include <dlfcn.h>
int main(int argc, char **argv) {
    for (int i = 1; i < argc; i++) {
        void *plugin = dlopen(argv[i], RTLD_NOW);
        int (*run)(void) = (int (*)(void))dlsym(plugin, "run");
        if (run() != 7 || run() != 7 || dlclose(plugin) != 0 || dlopen(argv[i], RTLD_NOW | RTLD_NOLOAD))
            return 1;
    }
}
END
n=0
for fields in '' 'string a = 1; int64 b = 2;'; do
    n=$((n + 1))
    echo "syntax = 'proto3'; message V { $fields oneof pick { int32 code = 5; string text = 9; } }" >v.proto
    protoc --c_out=. v.proto
    cc -fPIC -c v.pb-c.c
    g++ -O2 -shared -fPIC -I"$include" -o "$n.so" plugin.cc v.pb-c.o -L"$lib" -lrpcrt -lprotobuf-c
done
cc -o host host.c
LD_LIBRARY_PATH=$lib ./host ./1.so ./2.so || { echo "a reloaded plugin is wrong, or stays loaded"; failed=1; }

# rpcrt's plugin keeps the names that use_oneof_field_name drops, and its setters take a real bool.
mkdir own
cat >own/named.proto <<'END'
syntax = "proto3";
import "protobuf-c/protobuf-c.proto";
option (pb_c_file).use_oneof_field_name = true;
message Named { oneof value { string text = 1; int64 linux = 2; int32 class = 3; Named inner = 4; } }
END
echo 'syntax = "proto3"; message Switch { optional bool on = 1; }' >own/switch.proto
cat >own/main.c <<'END'
#include "named.pb-c.h"
#include "switch.rpc.h"
#include <rpcrt/build.h>
int main(void) {
    struct rpcrt_builder *b = rpcrt_builder_new();
    auto named = RPCRT_NEW(b, named);
    Switch lamp = SWITCH__INIT;
    int ok;
    RPCRT_SET(b, named, class_, 7);
    ok = RPCRT_GET(named, class_) == 7 && !RPCRT_HAS(named, text) && named->value_case == NAMED__VALUE_CLASS;
    RPCRT_SET(b, named, inner->linux_, 8);
    ok = ok && RPCRT_GET(named, inner->linux_) == 8 && RPCRT_GET(named, class_) == 0;
    switch__set_on(&lamp, UINT64_C(1) << 39);
    ok = ok && lamp.on == 1 && rpcrt_builder_check(b) == RPCRT_OK && strcmp(named__descriptor.fields[0].name, "value") == 0;
    rpcrt_builder_free(b);
    return !ok;
}
END
protoc -Iown -I/usr/include --plugin="$lib/../bin/protoc-gen-rpcrt" --rpcrt_out=own named.proto switch.proto
cc -std=c23 -I. -I"$include" -Wall -Wextra -Wcast-qual -Werror -o own/main own/main.c own/*.pb-c.c -L"$lib" -lrpcrt -lprotobuf-c
LD_LIBRARY_PATH=$lib own/main || { echo "wrong result with rpcrt's plugin"; failed=1; }
exit "$failed"
