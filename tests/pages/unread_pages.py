"""Ask a server for a page many times over HTTP/2, and read none of the bodies.

    unread_pages.py PORT N_CONNECTIONS N_REQUESTS
"""
import socket
import struct
import sys

HEADERS, SETTINGS, PING = 1, 4, 6
NO_WINDOW = struct.pack('>HI', 4, 0)
# GET http /photo at localhost, from HPACK's static table.
REQUEST = b'\x82\x86\x04\x06/photo\x01\x09localhost'


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack('>I', len(payload))[1:] + struct.pack('>BBI', kind, flags, stream) + payload


def ask(port: int, n_requests: int) -> socket.socket:
    """Return the connection once the server has seen all requests, which a ping shows."""
    link = socket.create_connection(('127.0.0.1', port), 300)
    link.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' + frame(SETTINGS, 0, 0, NO_WINDOW)
                 + b''.join(frame(HEADERS, 5, 2 * i + 1, REQUEST) for i in range(n_requests))
                 + frame(PING, 0, 0, bytes(8)))
    with link.makefile('rb') as frames:
        while (head := frames.read(9))[3] != PING:
            frames.read(int.from_bytes(head[:3], 'big'))
    return link


links = [ask(int(sys.argv[1]), int(sys.argv[3])) for _ in range(int(sys.argv[2]))]
