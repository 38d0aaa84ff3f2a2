"""A link between a shop and its payment service that loses chosen replies, for `petstore lossy`.

The rule a_lost_reply_charges_nothing_twice chooses them with its cards' numbers: 40001313, the first
reply about that card to lose, and how many. The link reads no protocol, so a shop may speak any.
"""

import contextlib
import re
import select
import socket
import threading
from collections import Counter

CARD = re.compile(rb"40001313\d{8}")
ID = re.compile(rb"[0-9a-f]{32}")

lock = threading.Lock()
cards: dict[bytes, bytes] = {}  # by the ids in their replies, since a Capture names no card
calls: Counter[bytes] = Counter()


def card_in(request: bytes) -> bytes:
    if found := CARD.search(request):
        return found[0]
    return next((cards[name] for name in ID.findall(request) if name in cards), b"")


def is_lost(card: bytes) -> bool:
    """Count a call about a card."""
    with lock:
        calls[card] += 1
        return 0 <= calls[card] - int(card[8:9]) < int(card[9:10])


def relay(shop: socket.socket, port: int) -> None:
    """Pass bytes both ways. Lose a reply by closing the connection when it begins to arrive."""
    with contextlib.suppress(OSError), shop, socket.create_connection(("127.0.0.1", port)) as service:
        for end in shop, service:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        request = card = b""
        ends = [shop, service]
        while True:
            source = select.select(ends, [], [])[0][0]
            chunk = source.recv(1 << 16)
            if source is shop and not chunk:  # it may still wait for the reply
                ends.remove(shop)
                service.shutdown(socket.SHUT_WR)
            elif source is shop:
                request = (request + chunk)[-(1 << 16):]
                service.sendall(chunk)
            else:
                if request:
                    request, card = b"", card_in(request)
                    if card and is_lost(card):
                        return
                if not chunk:
                    return
                cards.update(dict.fromkeys(ID.findall(chunk) if card else [], card))
                shop.sendall(chunk)


def start(port: int, service_port: int) -> None:
    """Listen on `port` until this process ends."""
    listener = socket.create_server(("127.0.0.1", port), backlog=128)

    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=[listener.accept()[0], service_port], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
