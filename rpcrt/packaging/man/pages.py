"""Generate manual pages from header comments, --help output and the Markdown pages.

usage: pages.py library FOLDER VERSION           section 3, and rpcrt(7)
       pages.py program FOLDER/manN/NAME.N VERSION PROGRAM

Run it in the project's top folder. The same input gives the same pages, byte for byte.
"""

import sys
from pathlib import Path

import library
import programs


def main() -> None:
    what, target, version = sys.argv[1:4]
    if what == "library":
        library.write(Path(target), version)
    else:
        programs.write(Path(target), version, Path(sys.argv[4]))


if __name__ == "__main__":
    main()
