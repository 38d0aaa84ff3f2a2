"""The ways in which a call can fail, and the control file of support/preload/fault/fault.c."""
import errno
import mmap
import struct
from errno import EADDRNOTAVAIL, EAGAIN, ECONNABORTED, EINTR, EIO, EMFILE, ENOBUFS, ENOMEM, ENOSPC
from pathlib import Path
from typing import NamedTuple

SHORT = 0  # in place of an errno: transfer half of the bytes
LASTING_MS = 300

# Each kind of call with the errors that strike once, and those that also last for LASTING_MS.
# Keep the order of fault.h. Sockets get no EINTR, because they don't block.
KINDS: dict[str, tuple[list[int], list[int]]] = {
    'malloc': ([], [ENOMEM]),
    'tls-malloc': ([ENOMEM], []),
    'mmap': ([ENOMEM], []),
    'thread': ([], [EAGAIN]),
    'socket': ([], [EMFILE]),
    'accept': ([ENOMEM, ECONNABORTED], [EMFILE]),
    'connect': ([EADDRNOTAVAIL], []),
    'listen': ([ENOMEM], []),
    'epoll-add': ([], [ENOMEM]),
    'new-fd': ([], [EMFILE]),
    'open': ([], [EMFILE]),
    'file-read': ([EIO, SHORT], []),
    'file-write': ([EIO, EINTR, SHORT], [ENOSPC]),
    'sync': ([EIO, ENOSPC], []),
    'rename': ([ENOSPC], []),
    'reserve': ([], [ENOSPC]),
    'name': ([EIO], []),
    'send': ([ENOBUFS, EAGAIN, SHORT], []),
    'recv': ([ENOMEM], []),
    'wait': ([EINTR], []),
}


class Site(NamedTuple):
    """A stack from which the victim made `calls` calls of one kind."""
    kind: str
    hash: int
    calls: int
    trace: str


class Fault(NamedTuple):
    """Fail call number `nth` at the site with the hash `site`."""
    kind: str
    error: int
    lasting_ms: int
    site: int
    nth: int

    def name(self, site_name: str) -> str:
        """Return the fault as FAULT= takes it."""
        return ','.join([self.kind, errno.errorcode.get(self.error, 'short'),
                         'lasting' if self.lasting_ms else 'once', site_name, str(self.nth)])


def faults_of(site: Site, nth: int) -> list[Fault]:
    """Return the faults of one call. A lasting one starts only at the site's first call."""
    once, lasting = KINDS[site.kind]
    return ([Fault(site.kind, error, 0, site.hash, nth) for error in lasting + once]
            + [Fault(site.kind, error, LASTING_MS, site.hash, nth) for error in lasting if nth == 1])


def c_string(data: bytes) -> str:
    return data.partition(b'\0')[0].decode()


class Control:
    """The victim's `struct control`. Without a fault, the victim records its sites there."""
    HEAD = struct.Struct('4I5Q1024s1024s')
    SITE = struct.Struct('QII240s')
    N_SITES = 8192
    OFF, RECORD, FAIL = range(3)

    def __init__(self, path: Path, fault: Fault | None) -> None:
        with path.open('w+b') as file:
            file.truncate(self.HEAD.size + self.N_SITES * self.SITE.size)
            self.map = mmap.mmap(file.fileno(), 0)
        self.mode = self.FAIL if fault else self.RECORD
        if fault:
            self.HEAD.pack_into(self.map, 0, self.OFF, list(KINDS).index(fault.kind), *fault[1:],
                                0, 0, 0, b'', b'')

    def switch(self, on: bool) -> None:
        self.map[:4] = struct.pack('I', self.mode if on else self.OFF)

    def struck(self) -> int:
        return int(self.HEAD.unpack_from(self.map)[7])

    def fault_trace(self) -> str:
        return c_string(self.HEAD.unpack_from(self.map)[9])

    def crash_trace(self) -> str:
        return c_string(self.HEAD.unpack_from(self.map)[10])

    def sites(self) -> list[Site]:
        return [Site(list(KINDS)[kind], site, calls, c_string(trace))
                for site, kind, calls, trace in self.SITE.iter_unpack(self.map[self.HEAD.size:]) if calls]
