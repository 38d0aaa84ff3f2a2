"""A payment service for levels 1 to 3 that keeps its data in a store: bank.py PORT KV

KV is an address such as http://HOST:PORT. Services that share a store each need their own KEY_PREFIX in the
environment.
"""

import hashlib
import json
import os
import secrets
import sys
import time
from base64 import b64decode, b64encode
from collections.abc import Callable
from email.message import Message

from web import Json, Method, Refusal, call, serve

KV = sys.argv[2]
PREFIX = os.environ.get("KEY_PREFIX", "") + "bank/"
WEEK_MS = 7 * 24 * 3600 * 1000


def b64(text: str) -> str:
    return b64encode(text.encode()).decode()


def digest(value: object) -> str:
    """Keep card numbers out of the store. A real service adds a secret, since numbers can be guessed."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


def ask_store(method: str, request: Json) -> Json:
    try:
        return call(KV, "kv.v1.Kv/" + method, request)
    except Refusal as refusal:
        raise Refusal("unavailable", f"the store has failed: {refusal}") from None


class Books:
    """The records that one call has read. The call changes them in place, and then commits."""

    def __init__(self) -> None:
        self.records: dict[str, Json] = {}
        self.seen: dict[str, str] = {}

    def get(self, key: str) -> Json:
        """Return a record, which is empty if the store has none."""
        if key not in self.records:
            self.records[key], self.seen[key] = {}, "0"
            for entry in ask_store("Range", {"key": b64(PREFIX + key)}).get("entries", []):
                self.records[key], self.seen[key] = json.loads(b64decode(entry["value"])), entry["modRevision"]
        return self.records[key]

    def commit(self) -> bool:
        """Write all records, or none if another call has changed one of them."""
        compares = [{"key": b64(PREFIX + key), "modRevision": at} for key, at in self.seen.items()]
        puts = [{"put": {"key": b64(PREFIX + key), "value": b64(json.dumps(record))}}
                for key, record in self.records.items() if record]
        return bool(ask_store("Txn", {"compares": compares, "then": puts}).get("succeeded"))


def require(condition: object, reason: str, code: str = "failed_precondition") -> None:
    if not condition:
        raise Refusal(code, (reason or code).lower().replace("_", " "), reason)


def caller(headers: Message) -> str:
    scheme, _, who = headers.get("authorization", "").partition(" ")
    require(scheme == "Bearer" and who, "", "unauthenticated")
    return str(who)


def card_of(request: Json) -> tuple[str, Json]:
    """Return the key of a request's card, and the fields that replies show of it."""
    number = request.get("card", {}).get("number", "").replace(" ", "").replace("-", "")
    require(number.isdecimal() and len(number) == 16 and number[0] in "45"
            and sum(sum(divmod(int(digit) * (2 - place % 2), 10)) for place, digit in enumerate(number)) % 10 == 0,
            "CARD_NUMBER_INVALID", "invalid_argument")
    return "card/" + digest(number), {"cardLast4": number[-4:],
                                      "cardScheme": "visa" if number[0] == "4" else "mastercard"}


def expiry_of(request: Json) -> list[int]:
    return [request["card"].get(name, 0) for name in ("expiryMonth", "expiryYear")]


def amount_of(money: Json) -> tuple[int, str]:
    require(0 < int(money.get("minor", 0)) <= 10**15, "AMOUNT_INVALID", "invalid_argument")
    return int(money["minor"]), money.get("currency", "")


def get_balance(request: Json, headers: Message) -> Json:
    who = caller(headers)
    if "card" in request:
        require(who == "operator", "", "permission_denied")
        card = Books().get(card_of(request)[0])
        require(card, "CARD_UNKNOWN", "not_found")
        found = [(card["currency"], card["posted"], card["held"])]
    else:
        earned = Books().get("merchant/" + (request.get("merchant") or who))
        found = [(currency, minor, 0) for currency, minor in earned.items()]
    return {"balances": [{name: {"minor": str(minor), "currency": currency}
                          for name, minor in (("posted", posted), ("held", held), ("available", posted - held))}
                         for currency, posted, held in found]}


# Each of the changes below checks everything first, because a refusal is committed too.

def issue_card(books: Books, who: str, request: Json) -> Json:
    key, shown = card_of(request)
    minor, currency = amount_of(request.get("balance", {}))
    require(who == "operator", "", "permission_denied")
    require(not books.get(key), "CARD_EXISTS", "already_exists")
    books.get(key).update(expiry=expiry_of(request), currency=currency, posted=minor, held=0)
    return {"balance": request["balance"], **shown}


def authorize(books: Books, who: str, request: Json) -> Json:
    key, shown = card_of(request)
    minor, currency = amount_of(request.get("amount", {}))
    card = books.get(key)
    require(card, "CARD_UNKNOWN")
    require(card["expiry"] == expiry_of(request), "CARD_EXPIRY_WRONG")
    require(card["currency"] == currency, "CURRENCY_WRONG")
    require(minor <= card["posted"] - card["held"], "INSUFFICIENT_FUNDS")
    card["held"] += minor
    now = int(time.time() * 1000)
    payment = {"id": secrets.token_hex(16), "merchant": who, "state": "AUTHORIZED", "amount": request["amount"],
               "authorizeKey": request["idempotencyKey"], "reference": request.get("reference", ""),
               "createdAtMs": str(now), "expiresAtMs": str(now + WEEK_MS), **shown}
    books.get(f"payment/{who}/{payment['id']}").update(payment=payment, card=key)
    return {"payment": payment}


def find(books: Books, who: str, payment_id: str) -> tuple[Json, Json]:
    """Return a merchant's payment, and its card."""
    record = books.get(f"payment/{who}/{payment_id}")
    require(record, "PAYMENT_UNKNOWN", "not_found")
    return record["payment"], books.get(record["card"])


def capture(books: Books, who: str, request: Json) -> Json:
    payment, card = find(books, who, request.get("paymentId", ""))
    require(payment["state"] == "AUTHORIZED", "PAYMENT_" + payment["state"])
    held, currency = amount_of(payment["amount"])
    minor = held if request.get("all") else int(request.get("minor", 0))
    require(0 < minor <= held, "AMOUNT_TOO_LARGE")
    earned = books.get("merchant/" + who)
    earned[currency] = earned.get(currency, 0) + minor
    card.update(held=card["held"] - held, posted=card["posted"] - minor)
    payment.update(state="CAPTURED", capturedMinor=str(minor))
    return {"payment": payment}


def void(books: Books, who: str, request: Json) -> Json:
    payment, card = find(books, who, request.get("paymentId", ""))
    require(payment["state"] != "CAPTURED", "PAYMENT_CAPTURED")
    if payment["state"] == "AUTHORIZED":
        card["held"] -= int(payment["amount"]["minor"])
        payment["state"] = "VOIDED"
    return {"payment": payment}


def once(change: Callable[[Books, str, Json], Json]) -> Method:
    """Commit a change together with its idempotency key and its result, so that no kill can part them."""
    def method(request: Json, headers: Message) -> Json:
        who, asked = caller(headers), digest([change.__name__, request])
        require(request.get("idempotencyKey"), "", "invalid_argument")
        while True:
            books = Books()
            done = books.get("key/" + digest([who, request["idempotencyKey"]]))
            if done:
                break
            try:
                done.update(asked=asked, reply=change(books, who, request))
            except Refusal as refusal:
                if refusal.code == "unavailable":  # Leave the key unused, so that a retry can succeed.
                    raise
                done.update(asked=asked, refusal=[refusal.code, str(refusal), refusal.reason])
            if books.commit():
                break
        require(done["asked"] == asked, "IDEMPOTENCY_KEY_REUSED", "already_exists")
        if "refusal" in done:
            raise Refusal(*done["refusal"])
        if change is authorize:
            require(find(books, who, done["reply"]["payment"]["id"])[0]["state"] != "VOIDED", "PAYMENT_VOIDED")
        return dict(done["reply"])
    return method


serve(int(sys.argv[1]), "payment.v1.Payment", {
    "IssueCard": once(issue_card), "GetBalance": get_balance,
    "Authorize": once(authorize), "Capture": once(capture), "Void": once(void)})
