"""One purchase on market day: the link between a shop and a payment service, and the robot that
buys a pet and then looks where the money is."""

import hashlib
import http.client
import json
import re
import secrets
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import urlsplit

Json = dict[str, Any]
PAYMENT, SHOP = "/payment.v1.Payment/", "/petstore.v1.Petstore/"
STAFF = {"user": "sam", "password": "keeper-of-the-keys"}
MERCHANT = "shop"  # the token that every service accepts, because marking uses it
KEY_FIELDS = ("idempotencyKey", "idempotency_key", "authorizeKey", "authorize_key")
BALANCE = 100_000  # of a new card, in cents
BODY_MAX = 1 << 20
TIMEOUT_S = 20
# What a reply of the wrong shape causes.
MALFORMED = (ArithmeticError, AttributeError, LookupError, RecursionError, TypeError, ValueError)


class Line(NamedTuple):
    """What happens to a shop's calls. A loss hits the first call of each method."""
    name: str
    delay_s: float = 0
    loses_requests: bool = False
    loses_replies: bool = False
    doubles: bool = False


LINES = [Line("a good line"), Line("a slow line", delay_s=0.3),
         Line("requests are lost", loses_requests=True),
         Line("replies are lost", loses_replies=True),
         Line("requests arrive twice", doubles=True),
         Line("everything at once", 0.3, True, True, True)]


class Group(NamedTuple):
    name: str
    shop: str
    payment: str


class Failure(Exception):
    """A server has rejected a call, or hasn't answered."""


def post(server: str, path: str, token: str, body: bytes) -> tuple[int, bytes]:
    """No proxy is asked, and no redirection is followed."""
    connection = http.client.HTTPConnection(urlsplit(server).netloc, timeout=TIMEOUT_S)
    try:
        connection.request("POST", path, body, {
            "content-type": "application/json", "connect-protocol-version": "1",
            **({"authorization": "Bearer " + token} if token else {})})
        reply = connection.getresponse()
        return reply.status, reply.read(BODY_MAX)
    except (OSError, ValueError, http.client.HTTPException):
        raise Failure(f"{path.rpartition('/')[2]}: no answer") from None
    finally:
        connection.close()


def call(server: str, path: str, token: str, **request: Any) -> Json:
    status, body = post(server, path, token, json.dumps(request).encode())
    try:
        reply = dict(json.loads(body))
    except MALFORMED:
        raise Failure(f"{path.rpartition('/')[2]}: the reply is no JSON object") from None
    if status != 200:
        raise Failure(f"{path.rpartition('/')[2]}: {reply.get('code')}: {reply.get('message')}"[:120])
    return reply


def get(message: Json, name: str, json_name: str) -> Any:
    """Protobuf's JSON allows both spellings."""
    return message.get(json_name) or message.get(name) or 0


def euros(cents: int) -> Json:
    return {"minor": str(cents), "currency": "EUR"}


def shown(cents: int) -> str:
    return f"{'-' * (cents < 0)}{abs(cents) // 100}.{abs(cents) % 100:02}"


def issue(service: Group) -> Json:
    digits = f"4{secrets.randbelow(10**14):014}"
    check = sum(sum(divmod(int(digit) * (2 - at % 2), 10)) for at, digit in enumerate(digits))
    card = {"number": digits + str(-check % 10), "expiryMonth": 12, "expiryYear": time.gmtime().tm_year + 3}
    call(service.payment, PAYMENT + "IssueCard", "operator", idempotencyKey=secrets.token_hex(16),
         card=card, balance=euros(BALANCE))
    return card


@dataclass
class Trade:
    """The shop is held to what the service has told it, and the service to the card's balance."""
    round: int
    line: Line
    shop: Group
    service: Group
    price: int
    card: Json = field(default_factory=dict)
    sold: bool = False
    done: bool = False
    # Why it has failed for one of them, and by how many cents its money is wrong.
    failed: dict[str, str] = field(default_factory=dict)
    wrong: dict[str, int] = field(default_factory=dict)
    finder: str = ""
    excused: bool = False  # the service has left the shop no way to do it right
    # What has passed the link: calls of each method, and the latest state of each payment under
    # the idempotency key that began it.
    calls: dict[str, int] = field(default_factory=dict)
    accepted: set[tuple[str, bytes]] = field(default_factory=set)
    keys: dict[str, str] = field(default_factory=dict)
    payments: dict[str, Json] = field(default_factory=dict)
    shop_keys: dict[str, str] = field(default_factory=dict)  # by the key that the service has seen
    lock: threading.Lock = field(default_factory=threading.Lock)

    def with_own_keys(self, body: bytes) -> bytes:
        """Replace a request's keys. All shops are one merchant to a service, and two may choose "order-1"."""
        try:
            request = dict(json.loads(body))
        except MALFORMED:
            return body  # for the service to reject, like an invalid key
        for name in KEY_FIELDS:
            if isinstance(key := request.get(name), str) and re.fullmatch(r"[ -~]{1,64}", key):
                request[name] = hashlib.sha256(f"{self.shop.name}\n{key}".encode()).hexdigest()[:32]
                self.shop_keys[request[name]] = key
        return json.dumps(request).encode()

    def with_shop_keys(self, reply: bytes) -> bytes:
        for seen, key in self.shop_keys.items():
            reply = reply.replace(seen.encode(), json.dumps(key)[1:-1].encode())
        return reply

    def relay(self, path: str, body: bytes) -> tuple[int, bytes] | None:
        """Pass a call of the shop on. None: the shop gets no reply."""
        time.sleep(self.line.delay_s)
        with self.lock:
            number = self.calls[path] = self.calls.get(path, 0) + 1
            if self.line.loses_requests and number == 1:
                return None
            body = self.with_own_keys(body)
            try:
                for _ in range(1 + self.line.doubles):
                    status, reply = post(self.service.payment, path, MERCHANT, body)
                    self.note(path, body, status, reply)
            except Failure as failure:
                self.failed["service"], self.excused = str(failure), True
                return None
            reply = self.with_shop_keys(reply)
        lost = self.line.loses_replies and number == 1 + self.line.loses_requests
        return None if lost else (status, reply)

    def note(self, path: str, body: bytes, status: int, reply: bytes) -> None:
        try:
            if status != 200:
                # Only a Void in between may change the outcome of a repeat.
                if ((path, body) in self.accepted and PAYMENT + "Void" not in self.calls
                        and json.loads(reply)["code"] not in ("aborted", "unavailable")):
                    self.excused = True
                    method = path.rpartition("/")[2]
                    self.failed["service"] = f"{method}: accepted, but its repeat is rejected"
                return
            self.accepted.add((path, body))
            request, payment = json.loads(body), json.loads(reply)["payment"]
            if request.get("card", {}).get("number") == self.card["number"]:
                self.keys[payment["id"]] = str(get(request, "idempotency_key", "idempotencyKey"))
            self.payments[self.keys[payment["id"]]] = payment
        except MALFORMED:
            pass  # it isn't about this purchase

    def buy(self) -> None:
        shop, name = self.shop.shop, "robot-" + secrets.token_hex(8)
        staff = call(shop, SHOP + "Login", "", **STAFF)["token"]
        call(shop, SHOP + "AddPet", staff, pet={"id": name, "species": "cat", "price": euros(self.price),
                                                "name": f"Cat of round {self.round}"})
        account = {"user": name, "password": secrets.token_hex(8)}
        call(shop, SHOP + "Register", "", **account)
        token = call(shop, SHOP + "Login", "", **account)["token"]
        call(shop, SHOP + "AddToCart", token, petId=name)
        for tries_left in 2, 1, 0:  # as a patient customer does
            try:
                order = call(shop, SHOP + "Checkout", token, idempotencyKey=name, card=self.card)["order"]
                break
            except Failure:
                if not tries_left:
                    raise
                time.sleep(0.3)
        self.sold = order["state"] in ("PAID", 4)
        if not self.sold:
            raise Failure("Checkout: the order is not PAID")

    def audit(self) -> dict[str, tuple[int, str]]:
        with self.lock:
            balance = call(self.service.payment, PAYMENT + "GetBalance", "operator",
                           card={"number": self.card["number"]})["balances"][0]
            payments = list(self.payments.values())
        left, held = (int(balance.get(name, {}).get("minor", 0)) for name in ("posted", "held"))
        said_taken = sum(int(get(each, "captured_minor", "capturedMinor")) -
                         int(get(each, "refunded_minor", "refundedMinor")) for each in payments)
        said_held = sum(int(each["amount"]["minor"]) for each in payments if each["state"] == "AUTHORIZED")
        due = self.price if self.sold else 0
        return {"service": (abs(BALANCE - left - said_taken) + abs(held - said_held),
                            f"reported {shown(said_taken)} taken and {shown(said_held)} held, but the "
                            f"card shows {shown(BALANCE - left)} and {shown(held)}"),
                "shop": (abs(said_taken - due) + said_held,
                         f"sold for {shown(due)}, but took {shown(said_taken)} and holds {shown(said_held)}")}

    def control(self) -> None:
        """Whether the service works for a shop that makes no mistakes."""
        key, address = secrets.token_hex(16), self.service.payment
        payment = call(address, PAYMENT + "Authorize", MERCHANT, idempotencyKey=key,
                       card=issue(self.service), amount=euros(self.price))["payment"]
        call(address, PAYMENT + "Capture", MERCHANT, idempotencyKey=key + "c", paymentId=payment["id"], all=True)

    def attempt(self, who: str, step: Callable[[], None]) -> bool:
        try:
            step()
            return True
        except Failure as failure:
            self.failed.setdefault(who, str(failure))
        except MALFORMED:
            self.failed.setdefault(who, "a reply lacks a field, or has a wrong one")
        return False

    def settle(self) -> None:
        """A shop may still be finishing the order, so a difference has to last."""
        for pause_s in 0, 0.5, 1.5:
            time.sleep(pause_s)
            found = {who: each for who, each in self.audit().items()
                     if each[0] and not (who == "shop" and self.excused)}
            if not found:
                return
        for who, (cents, why) in found.items():
            self.wrong[who], self.failed[who] = cents, why

    def run(self) -> None:
        if self.attempt("service", lambda: self.card.update(issue(self.service))):
            if not self.attempt("shop", self.buy) and self.calls:
                self.excused |= not self.attempt("service", self.control)
            self.attempt("service", self.settle)
        self.done = True

    def verdict(self, who: str) -> bool | None:
        """Whether the shop or service has done its job. None: the other one gave it no chance."""
        if who == "service":
            return False if who in self.failed else True if self.calls else None
        if not self.card or (self.excused and not self.sold):
            return None
        return who not in self.failed
