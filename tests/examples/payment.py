#!/usr/bin/env python3
"""A payment service by HTTP and JSON, with the standard library alone: payment.py [PORT]

It serves payment.v1.Payment on 127.0.0.1, as idl/payment/v1/payment.proto tells it, but
for GetPayment, Refund, lists, expiry and the books. Everything is in memory. A
token is the name of its merchant, or "operator", who issues cards.
"""

import base64
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Json = dict[str, Any]


class Refusal(Exception):
    """An error of the call: its code, and a name of payment.v1.Reason."""
    def __init__(self, code: str, reason: str = "") -> None:
        super().__init__(code, reason)
        self.answer: Json = {"code": code, "message": reason}
        if reason:  # google.rpc.ErrorInfo: field 1 is the reason, field 2 the domain
            info = b"".join(bytes([tag, len(text)]) + text.encode()
                            for tag, text in ((10, reason), (18, "payment.v1")))
            self.answer["details"] = [{"type": "google.rpc.ErrorInfo",
                                       "value": base64.b64encode(info).decode()}]


def digits_of(card: Json) -> str:
    """The number of a card, if it can be one: the last digit makes up for the others."""
    number = str(card.get("number", "")).replace(" ", "").replace("-", "")
    if not number.isdecimal() or len(number) != 16 or number[0] not in "45" or sum(
            sum(divmod(int(digit) * (1 + place % 2), 10))
            for place, digit in enumerate(reversed(number))) % 10:
        raise Refusal("invalid_argument", "CARD_NUMBER_INVALID")
    return number


def shown(number: str) -> Json:
    return {"cardLast4": number[-4:], "cardScheme": "visa" if number[0] == "4" else "mastercard"}


def amount_of(money: Json) -> int:
    if not 0 < int(money.get("minor", 0)) <= 10**15:
        raise Refusal("invalid_argument", "AMOUNT_INVALID")
    return int(money["minor"])


class Bank:
    """Cards, payments, and what was done for each idempotency key."""

    def __init__(self) -> None:
        self.cards: dict[str, Json] = {}
        self.payments: dict[str, Json] = {}
        self.card_of: dict[str, Json] = {}
        self.earned: dict[tuple[str, str], int] = {}
        self.done: dict[tuple[str, str], tuple[Json, Json | Refusal]] = {}

    def IssueCard(self, who: str, ask: Json) -> Json:
        number, minor = digits_of(ask["card"]), amount_of(ask["balance"])
        if who != "operator":
            raise Refusal("permission_denied")
        if number in self.cards:
            raise Refusal("already_exists", "CARD_EXISTS")
        self.cards[number] = {**ask["card"], **ask["balance"], "posted": minor, "held": 0}
        return {"balance": ask["balance"], **shown(number)}

    def GetBalance(self, who: str, ask: Json) -> Json:
        found = [(currency, minor, 0) for (owner, currency), minor in self.earned.items()
                 if owner == (ask.get("merchant") or who)]
        if "card" in ask:
            if who != "operator":
                raise Refusal("permission_denied")
            card = self.cards.get(digits_of(ask["card"]))
            if card is None:
                raise Refusal("not_found", "CARD_UNKNOWN")
            found = [(card["currency"], card["posted"], card["held"])]
        return {"balances": [{name: {"minor": str(minor), "currency": currency}
                              for name, minor in (("posted", posted), ("held", held),
                                                  ("available", posted - held))}
                             for currency, posted, held in found]}

    def Authorize(self, who: str, ask: Json) -> Json:
        number, minor = digits_of(ask["card"]), amount_of(ask["amount"])
        card = self.cards.get(number)
        if card is None:
            raise Refusal("failed_precondition", "CARD_UNKNOWN")
        if any(card[name] != ask["card"].get(name) for name in ("expiryMonth", "expiryYear")):
            raise Refusal("failed_precondition", "CARD_EXPIRY_WRONG")
        if card["currency"] != ask["amount"]["currency"]:
            raise Refusal("failed_precondition", "CURRENCY_WRONG")
        if minor > card["posted"] - card["held"]:
            raise Refusal("failed_precondition", "INSUFFICIENT_FUNDS")
        card["held"] += minor
        payment = self.record(who, "AUTHORIZED", ask["idempotencyKey"])
        payment.update(shown(number), amount=ask["amount"],
                       reference=ask.get("reference", ""))
        self.card_of[payment["id"]] = card
        return {"payment": payment}

    def record(self, who: str, state: str, key: str) -> Json:
        now, name = int(time.time() * 1000), f"{time.time_ns():032x}"
        self.payments[name] = {"id": name, "merchant": who, "state": state, "authorizeKey": key,
                               "createdAtMs": str(now), "expiresAtMs": str(now + 604800000)}
        return self.payments[name]

    def find(self, who: str, ask: Json) -> Json:
        for payment in self.payments.values():
            if payment["merchant"] == who and (payment["id"] == ask.get("paymentId") or
                                               payment["authorizeKey"] == ask.get("authorizeKey")):
                return payment
        raise Refusal("not_found", "PAYMENT_UNKNOWN")

    def Capture(self, who: str, ask: Json) -> Json:
        payment = self.find(who, ask)
        if payment["state"] != "AUTHORIZED":
            raise Refusal("failed_precondition", "PAYMENT_" + payment["state"])
        held, card = int(payment["amount"]["minor"]), self.card_of[payment["id"]]
        minor, account = held if ask.get("all") else int(ask.get("minor", 0)), (who, card["currency"])
        if not 0 < minor <= held:
            raise Refusal("failed_precondition", "AMOUNT_TOO_LARGE")
        card["held"] -= held
        card["posted"] -= minor
        self.earned[account] = self.earned.get(account, 0) + minor
        payment.update(state="CAPTURED", capturedMinor=str(minor))
        return {"payment": payment}

    def Void(self, who: str, ask: Json) -> Json:
        key = ask.get("authorizeKey")
        if key and (who, key) not in self.done:  # its Authorize is refused when it comes
            self.done[who, key] = ({}, {"payment": self.record(who, "VOIDED", key)})
        payment = self.find(who, ask)
        if payment["state"] == "CAPTURED":
            raise Refusal("failed_precondition", "PAYMENT_CAPTURED")
        if payment["state"] == "AUTHORIZED":
            self.card_of[payment["id"]]["held"] -= int(payment["amount"]["minor"])
            payment["state"] = "VOIDED"
        return {"payment": payment}

    def call(self, method: str, who: str, ask: Json) -> Json:
        """Do it, or, if its key was used before, tell what was done then."""
        if not method[:1].isupper() or not hasattr(self, method):
            raise Refusal("unimplemented")
        if method == "GetBalance":
            return self.GetBalance(who, ask)
        key, asked = (who, str(ask["idempotencyKey"])), {"method": method, **ask}
        if key not in self.done:
            try:
                self.done[key] = (asked, getattr(self, method)(who, ask))
            except Refusal as refusal:
                self.done[key] = (asked, refusal)
        first, answer = self.done[key]
        if first and first != asked:
            raise Refusal("already_exists", "IDEMPOTENCY_KEY_REUSED")
        if isinstance(answer, Refusal):
            raise answer
        if method == "Authorize" and answer["payment"]["state"] == "VOIDED":
            raise Refusal("failed_precondition", "PAYMENT_VOIDED")
        return answer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"  # keeps connections
    wbufsize = -1  # headers and body leave together
    bank, lock = Bank(), threading.Lock()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        scheme, _, who = self.headers.get("authorization", "").partition(" ")
        try:
            if scheme != "Bearer" or not who:
                raise Refusal("unauthenticated")
            with self.lock:
                answer = self.bank.call(self.path.rpartition("/")[2], who, json.loads(body))
                status, text = 200, json.dumps(answer).encode()
        except Refusal as refusal:
            status, text = 400, json.dumps(refusal.answer).encode()
        except (KeyError, TypeError, ValueError):
            status, text = 400, b'{"code": "invalid_argument", "message": "something is missing"}'
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, format: str, *args: Any) -> None: ...  # cards are in no log


def serve() -> None:
    server = ThreadingHTTPServer(("127.0.0.1", int((sys.argv[1:] or ["0"])[0])), Handler)
    print(f"{sys.argv[0]}: listening on connect://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    serve()
