"""Check that each comment of shop.proto documents its own C declaration, and no other.
    python3 judge.py PLUGIN clang      as editors see it
    python3 judge.py PLUGIN doxygen    with the settings of codegen/README.md
"""
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]


def marks(text: str) -> set[str]:
    return set(re.findall(r'on:(\w+)', text))


def read_with_clang(folder: Path) -> list[tuple[str, str]]:
    """Return the name and the comment of each documented declaration."""
    found = []

    def walk(node: dict) -> None:  # type: ignore[type-arg]
        for child in node.get('inner', []):
            if child.get('kind') == 'FullComment':
                found.append((node.get('name', ''), json.dumps(child)))
            else:
                walk(child)

    (folder / 'all.c').write_text(''.join(f'#include "shop.{kind}.h"\n' for kind in ('client', 'server', 'actor')))
    walk(json.loads(subprocess.check_output(
        ['clang-22', '-std=c11', '-fsyntax-only', '-Xclang', '-ast-dump=json', f'-I{TOP}/rpcrt/include', 'all.c'],
        cwd=folder)))
    # protoc-gen-c's tag for an enum is its typedef's name after an underscore.
    # Newer clangs repeat the last value's comment on protobuf-c's sentinel, which no program names.
    return [(name.removeprefix('_'), text) for name, text in found if not name.endswith('_IS_INT_SIZE')]


def read_with_doxygen(folder: Path) -> list[tuple[str, str]]:
    settings = re.search(r'^MACRO_EXPANSION[^`]*', (TOP / 'codegen/README.md').read_text('utf-8'), re.M)
    assert settings
    subprocess.run(['doxygen', '-'], cwd=folder, check=True, text=True, input=settings[0] + (
        'FILE_PATTERNS = *.h\nQUIET = YES\nWARN_IF_UNDOCUMENTED = NO\nHAVE_DOT = NO\nGENERATE_LATEX = NO\n'
        'GENERATE_XML = YES\n'))
    found = []
    for path in folder.glob('xml/*.xml'):
        for node in ElementTree.parse(path).iter():
            text = ''.join(part for child in node.findall('detaileddescription') for part in child.itertext())
            found.append(((node.findtext('name') or node.findtext('compoundname') or '').removeprefix('_'), text))
    # The XML has even the declarations that the pages leave out.
    shown = marks(re.sub('<[^>]*>', '', ''.join(
        path.read_text('utf-8') for path in folder.glob('html/*.html') if not path.stem.endswith('_source'))))
    return [(name, text) for name, text in found if marks(text) <= shown]


def main(plugin: str, tool: str) -> None:
    wanted = marks((HERE / 'shop.proto').read_text())
    for options in 'actors', 'actors,abi_checksum=false':
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(['protoc', f'-I{HERE}', f'-I{TOP}/idl', '-I/usr/include', f'--rpcrt_out={folder}',
                            f'--plugin=protoc-gen-rpcrt={plugin}', f'--rpcrt_opt={options}', 'shop.proto'], check=True)
            found = (read_with_clang if tool == 'clang' else read_with_doxygen)(Path(folder))
        lost = wanted - {name for name, text in found if name in marks(text)}
        astray = {name for name, text in found if marks(text) and name not in marks(text)}
        if lost or astray:
            sys.exit(f'{tool}, {options}: no comment on {sorted(lost)}; a wrong one on {sorted(astray)}')


main(*sys.argv[1:])
