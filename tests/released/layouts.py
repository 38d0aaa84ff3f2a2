"""Check the struct sizes that each function without _sized passes to its twin.

    layouts.py

Released programs and kept bindings call these symbols, so their sizes never change. And the symbol
that bindgen links must pass the same sizes as the C wrapper, or a binding's options are dropped.
The script also grows every struct, to see that it would notice a forgotten symbol.

Compiled tests share one struct and three hooks with the library. Those have no sizes, so they never change.
"""

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
# Each symbol's structs, with their last members. Add rows, but never change one.
SYMBOLS = {
    'actors_new': 'actors_options.log_arg',
    'actors_new_v2': 'actors_options.tls_size tls.key_log_file',
    'call_error_info': 'error_info.entries',
    'call_violations': 'violation.text',
    'channel_get_stats': 'channel_stats.resolve_error endpoint_stats.error',
    'channel_get_stats_v2': 'channel_stats.resolve_error endpoint_stats.reserved',
    'channel_new': 'channel_options.service_config tls.client_cert_optional',
    'channel_new_v2': 'channel_options.reserved3 tls.key_log_file',
    'channel_replace_tls': 'tls.key_log_file',
    'http_enable': 'http_options.held_bytes_max',
    'http_enable_v2': 'http_options.reserved',
    'http_offer_tools': 'http_tools.read_only',
    'http_offer_tools_v2': 'http_tools.reserved',
    'json_parse': 'json_options.allocator json_error.text',
    'json_parse_v2': 'json_options.hooks json_error.text',
    'json_print': 'json_options.allocator json_error.text',
    'json_print_v2': 'json_options.hooks json_error.text',
    'otlp_get_stats': 'otlp_stats.pending',
    'otlp_new': 'otlp_options.log_arg',
    'otlp_new_v2': 'otlp_options.proxy',
    'server_get_stats': 'server_stats.sessions',
    'server_get_stats_v2': 'server_stats.methods_late',
    'server_listen': 'tls.client_cert_optional',
    'server_listen_v2': 'tls.key_log_file',
    'server_new': 'server_options.call_log_arg',
    'server_new_v2': 'server_options.reserved3',
    'server_replace_tls': 'tls.key_log_file',
}
HEADERS = ''.join(f'#include <rpcrt/{name}.h>\n' for name in 'rpcrt actor details http json otlp'.split())
# The actors' options carry the size of another struct.
NESTED = ('if (options_size >= RPCRT__SIZE_UP_TO(struct rpcrt_actors_options, tls_size)) '
          'printf(" %zu", options->tls_size);')
# The initializer notices a new member even in the struct's padding.
TEST_INTERFACE = """
#include "core/test_hook.h"
#include <rpcrt/gen.h>
#include <rpcrt/test/compare.h>
#include <stddef.h>
#define MEMBER(name, type, place) _Static_assert( \\
    offsetof(struct rpcrt__test_comparison, name) == place * sizeof(void *) && _Generic(how.name, type: 1), #name)
struct rpcrt__test_comparison how = {"", NULL, "", NULL, "", "", true};
MEMBER(name, const char *, 0);
MEMBER(expected, const ProtobufCMessage *, 1);
MEMBER(json, const char *, 2);
MEMBER(types, const struct rpcrt_json_hooks *, 3);
MEMBER(ignored, const char *, 4);
MEMBER(unordered, const char *, 5);
MEMBER(only_listed, bool, 6);
void rpcrt__test_on_clear(const void *, const void *, size_t);
void rpcrt__test_on_send(const char *, const ProtobufCMessage *, bool);
void rpcrt__test_on_unimplemented(const char *);
"""


def run(folder: Path, *command: object) -> str:
    return subprocess.run([str(word) for word in command], cwd=folder, text=True, check=True,
                          stdout=subprocess.PIPE).stdout


def declaration(text: str, name: str) -> tuple[str, list[str]]:
    """Return a function's result type and its parameters."""
    found = re.search(rf'^RPCRT_API ([^;(]*?)\b{name}\(([^)]*)\)', text, re.M)
    assert found, f'no header declares {name}()'
    return found[1], found[2].split(',')


def linked_symbols(folder: Path, functions: list[str]) -> dict[str, str]:
    """Return the symbol of each function's first declaration under clang, which is what bindgen links."""
    (folder / 'all.c').write_text(HEADERS)
    text = run(folder, 'clang', '-E', '-P', '-Iinclude', 'all.c')
    labels = {name: re.findall(rf'\b{name}\([^)]*\)\s*(?:__asm__\("(\w+)"\))?', text)[0] for name in functions}
    return {name: label or name for name, label in labels.items()}


def probe(text: str, functions: list[str], symbols: list[str]) -> str:
    """Return a program whose own _sized functions print the sizes that each wrapper and symbol passes."""
    code, calls = f'{HEADERS}#include "core/abi_compat.h"\n#include <stdio.h>\nstatic long zeros[4096];\n', ''
    for name in functions:
        result, parameters = declaration(text, f'{name}_sized')
        sizes = re.findall(r'size_t (\w+_size)\b', ','.join(parameters))
        code += f'{result} {name}_sized({",".join(parameters)}) {{\n'
        code += ''.join(f'printf(" %zu", {size});\n' for size in sizes) + NESTED * (name == 'rpcrt_actors_new')
        code += '}\n' if result.strip() == 'void' else 'return 0; }\n'
        arguments = ','.join('(void *)zeros' if '*' in part else '0' for part in declaration(text, name)[1])
        for symbol in [f'{name}_inline', *(each for each in symbols if re.fullmatch(rf'{name}(_v\d+)?', each))]:
            # The label reaches the library's function, whatever the header has inlined.
            if symbol != f'{name}_inline':
                code += f'extern __typeof__({name}_inline) exported_{symbol} __asm__("{symbol}");\n'
            callee = symbol if symbol == f'{name}_inline' else f'exported_{symbol}'
            calls += f'printf("\\n{symbol}"); {callee}({arguments});\n'
    for symbol, ends in SYMBOLS.items():
        calls += f'printf("\\nreleased:rpcrt_{symbol}");\n'
        calls += ''.join(f'printf(" %zu", RPCRT__SIZE_UP_TO(struct rpcrt_{end.replace(".", ", ")}));\n'
                         for end in ends.split())
    return f'{code}int main(void) {{\n{calls}}}\n'


def faults(folder: Path) -> tuple[list[str], list[str]]:
    """Return the wrapped functions, and what is wrong with them, for the headers in folder/include."""
    text = ''.join(path.read_text() for path in sorted(folder.glob('include/rpcrt/*.h')))
    functions = re.findall(r'^#define (rpcrt_\w+) \1_inline$', text, re.M)
    compiler = ['gcc', '-std=c11', '-D_DEFAULT_SOURCE', '-w', '-O0', '-Iinclude', f'-I{TOP}/rpcrt']
    # The rest of the library is never called, so it can stay undefined.
    run(folder, *compiler, '-shared', '-fPIC', '-Wl,-z,lazy', '-o', 'entries.so', *TOP.glob('rpcrt/**/abi_compat.c'))
    symbols = [name for name in run(folder, 'nm', '-Dj', '--defined-only', 'entries.so').split()
               if re.sub(r'_v\d+$', '', name) in functions]
    (folder / 'probe.c').write_text(probe(text, functions, symbols))
    run(folder, *compiler, '-o', 'probe', 'probe.c', './entries.so', '-rdynamic', '-Wl,--allow-shlib-undefined')
    sizes = {line.split()[0]: line.split()[1:] for line in run(folder, './probe').split('\n') if line}

    found = [f'{symbol} passes the sizes {sizes.get(symbol)}, but its row in SYMBOLS gives '
             f'{sizes.get(f"released:{symbol}")}'
             for symbol in sorted({*symbols, *(f'rpcrt_{name}' for name in SYMBOLS)})
             if sizes.get(symbol) != sizes.get(f'released:{symbol}')]
    found += [f'{name}() passes the sizes {sizes[f"{name}_inline"]} from C, but {sizes.get(symbol)} from bindgen. '
              'Add its next symbol to abi_compat.c and to SYMBOLS, and name that in its RPCRT__LAYOUT()'
              for name, symbol in linked_symbols(folder, functions).items()
              if sizes[f'{name}_inline'] != sizes.get(symbol)]
    found += [f"the comment of {name}() doesn't name {name}_sized()" for name in functions
              if not re.search(rf'{name}_sized\(\)((?!\*/).)*\*/\nRPCRT_API [^;(]*\b{name}\(', text, re.S)]
    return functions, found


def test_interface_errors(folder: Path) -> str:
    """Return the compiler's errors if compiled tests no longer fit the headers in folder/include."""
    return subprocess.run(['gcc', '-std=c11', '-Werror=missing-field-initializers', '-fsyntax-only', '-Iinclude',
                           f'-I{TOP}/rpcrt', '-xc', '-'],
                          cwd=folder, input=TEST_INTERFACE, text=True, check=False, capture_output=True).stderr


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shutil.copytree(TOP / 'rpcrt/include', folder / 'include')
        functions, found = faults(folder)
        if found or not functions:
            sys.exit('\n'.join(found) or 'no header has wrappers')
        if errors := test_interface_errors(folder):
            sys.exit(f'{errors}This change breaks compiled tests. Add a new struct or function instead.')

        header = folder / 'include/rpcrt/test/compare.h'
        header.write_text(header.read_text().replace('\n};', '\n    bool grown;\n};'))
        if not test_interface_errors(folder):
            sys.exit('the check misses a new member of struct rpcrt__test_comparison')
        structs = '|'.join({end.split('.')[0] for ends in SYMBOLS.values() for end in ends.split()})
        for path in folder.glob('include/rpcrt/*.h'):
            path.write_text(re.sub(rf'^(struct rpcrt_(?:{structs}) {{.*?)^}};', r'\1    void *grown;\n};',
                                   path.read_text(), flags=re.M | re.S))
        noticed = {fault.split('() passes')[0] for fault in faults(folder)[1]}
        if noticed != set(functions):
            sys.exit(f'with grown structs, the check is wrong about {sorted(noticed ^ set(functions))}')
    print(f'layouts: {len(SYMBOLS)} symbols keep their sizes, and bindgen gets today\'s for {len(functions)} functions')


if __name__ == '__main__':
    main()
