"""A TCP relay that can keep a request and the server's GOAWAY from arriving, so that they cross."""
import contextlib
import socket
import threading

MARK = b'in transit'


def head_size(data: bytes) -> int:
    """Return how many bytes of HTTP/1.1, or of HTTP/2's frames, precede a request's body."""
    if data.startswith(b'POST '):
        return data.index(b'\r\n\r\n') + 4
    size = 0
    while size + 9 <= len(data) and data[size + 3] != 0:  # 0 is DATA
        size += 9 + int.from_bytes(data[size:size + 3], 'big')
    return size


class Relay:
    """After pause(), everything stops before the next body with MARK, until resume().

    Its head passes, because a draining server soon closes a connection that looks idle.
    """

    def __init__(self, listener: socket.socket, target: tuple[str, int]) -> None:
        self.listener, self.target = listener, target
        self.pauses, self.has_request, self.resumed = threading.Event(), threading.Event(), threading.Event()
        listener.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def pause(self) -> None:
        self.pauses.set()

    def resume(self) -> None:
        self.resumed.set()

    def refuse(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection(self.target)
                for ends in (client, server), (server, client):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.carry, args=ends, daemon=True).start()

    def carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if self.pauses.is_set() and MARK in data and not self.has_request.is_set():
                    size = head_size(data)
                    sink.sendall(data[:size])
                    data = data[size:]
                    self.has_request.set()
                if self.has_request.is_set():
                    self.resumed.wait()
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
