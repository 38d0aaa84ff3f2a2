"""Print a .proto whose declarations have comments full of markup, or with --bare, no comments.
    python3 hostile.py SEED [--bare]
"""
import random
import sys

PIECES = [
    *(mark + word for mark in '@\\' for word in (
        'param', 'params', 'tparam', 'return', 'returns', 'deprecated', 'brief', 'short', 'note', 'see', 'sa', 'Note',
        'details', 'todo', 'pre', 'code', 'endcode', 'verbatim', 'endverbatim', 'class', 'struct', 'fn', 'file', 'c',
        'p', 'b', 'd', 'f$', 'f[', 'f]', '{', '}', '')),
    *(start + tag + end for start in ('<', '</', '</ ') for tag in ('a', 'b', 'B', 'br', 'p', 'table', 'id')
      for end in ('>', '/>', '', ' href="')),
    '/*', '*/', '//', '/', '*', '!', '<', '??/', '??', '"', '`', '```', '&', '&#', '$a$', '(@', '@)', '%s', '#if', ';',
    '}', 'struct  M0', '\u202e', '\u00e4', '\t', '\r', 'x', 'word', '7', 'w' * 70]
draw = random.Random(int(sys.argv[1]))


def comment() -> str:
    lines = (''.join(draw.choice(PIECES) + draw.choice(('', ' ', ' ')) for _ in range(draw.randrange(8)))
             for _ in range(draw.randrange(1, 4)))
    return '\n' if '--bare' in sys.argv else ''.join(f'//{line}\n' for line in lines)


print(comment() + 'syntax = "proto3";')
for i in range(60):
    print(f'{comment()}enum E{i} {{\n{comment()}V{i} = 0; {comment()}}}\n'
          f'{comment()}message M{i} {{\n{comment()}repeated E{i} list = 1; {comment()}\n'
          f'{comment()}oneof choice {{\n{comment()}int32 number = 2; }}\n}}\n'
          f'{comment()}service S{i} {{\n{comment()}rpc Get(M{i}) returns (M{i});\n'
          f'{comment()}rpc Talk(stream M{i}) returns (stream M{i});\n}}')
