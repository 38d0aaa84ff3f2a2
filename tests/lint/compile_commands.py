"""Turn the output of `make -nB V=1` into a compilation database.

    python3 tests/lint/compile_commands.py FILE <commands
"""
import json
import os
import re
import shlex
import sys

entries: dict[str, dict[str, object]] = {}
for line in sys.stdin:
    # Skip the second compilation of a file: for the host's plugin, or with the distribution's nng.
    found = re.search(r' -c -o (?!\S*/(?:host|stock)/)(\S+\.o) (\S+\.c)$', line)
    if found:
        # clangd reports an error for this flag of GCC's.
        arguments = [word for word in shlex.split(line) if not word.startswith('-fzero-init-padding-bits')]
        entries[found[2]] = {'directory': os.getcwd(), 'file': found[2], 'output': found[1], 'arguments': arguments}
if not entries:
    sys.exit('compile_commands.py: make printed no commands')
with open(sys.argv[1], 'w', encoding='utf-8') as file:
    json.dump(list(entries.values()), file, indent=1)
print(f'{sys.argv[1]}: {len(entries)} files')
