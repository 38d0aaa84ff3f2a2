"""A link between a shop and its payment service that loses chosen messages, for `petstore lossy`.

The rule a_lost_reply_charges_nothing_twice chooses them with its cards' numbers: 40001313, the first
call about that card to disturb, how many, and 1 to lose the requests instead of the replies. The link
reads no protocol, so a shop may speak any.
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
    """Pass bytes both ways. Lose a message by closing the connection."""
    with contextlib.suppress(OSError), shop, socket.create_connection(("127.0.0.1", port)) as service:
        for end in shop, service:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        request = card = b""
        ends, lost, answered = [shop, service], False, False
        while True:
            source = select.select(ends, [], [])[0][0]
            chunk = source.recv(1 << 16)
            if source is service:
                if lost or not chunk:
                    return
                cards.update(dict.fromkeys(ID.findall(chunk) if card else [], card))
                shop.sendall(chunk)
                answered = True
            elif chunk:
                if answered:
                    request, card, answered = b"", b"", False
                request = (request + chunk)[-(1 << 16):]
                if not card and (card := card_in(request)):
                    lost = is_lost(card)
                    if lost and card[10:11] == b"1":
                        return
                service.sendall(chunk)
            else:  # the shop has sent all, but may still wait for the reply
                ends.remove(shop)
                service.shutdown(socket.SHUT_WR)


def start(port: int, service_port: int) -> None:
    """Listen on `port` until this process ends."""
    listener = socket.create_server(("127.0.0.1", port), backlog=128)

    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=[listener.accept()[0], service_port], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
