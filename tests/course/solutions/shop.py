"""A pet shop that keeps the rules of `basic` and `listing`: shop.py PORT KV PAYMENT TOKEN

KV and PAYMENT are addresses such as http://HOST:PORT. TOKEN is for the payment service.
Shops that share a store each need their own KEY_PREFIX in the environment.
"""

import hashlib
import json
import os
import secrets
import sys
import time
import urllib.error
import urllib.request
from base64 import b64decode, b64encode
from collections.abc import Callable
from email.message import Message
from typing import Any

from web import Json, Method, Refusal, serve

KV, PAYMENT, TOKEN = sys.argv[2:5]
PREFIX = os.environ.get("KEY_PREFIX", "")
STAFF = ("sam", "keeper-of-the-keys")
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def call(server: str, method: str, request: Json) -> Json:
    asked = urllib.request.Request(f"{server}/{method}", json.dumps(request).encode(), {
        "content-type": "application/json", "authorization": "Bearer " + TOKEN})
    try:
        with direct.open(asked, timeout=30) as answer:
            return dict(json.load(answer))
    except urllib.error.HTTPError as error:
        body = json.load(error)
        reasons = [each["debug"]["reason"] for each in body.get("details", []) if "debug" in each]
        raise Refusal(body["code"], body.get("message", ""), *reasons[:1]) from None
    except OSError:
        raise Refusal("unavailable", f"{server} gives no answer") from None


def pay(method: str, key: str, **request: Any) -> Json:
    """Without a reply, ask again with the same key."""
    for pause in 0, 0.05, 0.2:
        time.sleep(pause)
        try:
            request["idempotencyKey"] = key
            return dict(call(PAYMENT, "payment.v1.Payment/" + method, request)["payment"])
        except Refusal as refusal:
            if refusal.code != "unavailable":
                raise
    raise Refusal("unavailable", "the payment service gives no answer")


def b64(text: str) -> str:
    return b64encode(text.encode()).decode()


def read(key: str, otherwise: Any = None) -> tuple[Any, int]:
    """A value, and the revision of its last change."""
    for entry in call(KV, "kv.v1.Kv/Range", {"key": b64(PREFIX + key)}).get("entries", []):
        return json.loads(b64decode(entry["value"])), int(entry["modRevision"])
    return otherwise, 0


def write(changes: Json, seen: dict[str, int]) -> bool:
    """Make all changes if nothing that was seen has changed, or else none."""
    return bool(call(KV, "kv.v1.Kv/Txn", {
        "compares": [{"key": b64(PREFIX + key), "modRevision": str(at)} for key, at in seen.items()],
        "then": [{"put": {"key": b64(PREFIX + key), "value": b64(json.dumps(value))}}
                 for key, value in changes.items()]}).get("succeeded"))


def who(headers: Message, staff: bool = False) -> str:
    user = read("session/" + headers.get("authorization", "").removeprefix("Bearer "))[0]
    if not user or user["until"] < time.time():
        raise Refusal("unauthenticated", "log in first", "SESSION_UNKNOWN")
    if staff and user["name"] != STAFF[0]:
        raise Refusal("permission_denied", "for staff", "STAFF_ONLY")
    return str(user["name"])


def scramble(name: str, password: str) -> str:
    return hashlib.scrypt(password.encode(), salt=name.encode(), n=1024, r=8, p=1).hex()


def register(request: Json, _: Message) -> Json:
    name = request.get("user", "")
    if name == STAFF[0] or not write({"user/" + name: scramble(name, request["password"])},
                                     {"user/" + name: 0}):
        raise Refusal("already_exists", "that name is taken", "USER_EXISTS")
    return {}


def login(request: Json, _: Message) -> Json:
    name, password = request.get("user", ""), request.get("password", "")
    if (name, password) != STAFF and read("user/" + name)[0] != scramble(name, password):
        raise Refusal("unauthenticated", "no such user, or another password", "LOGIN_REFUSED")
    token, until = secrets.token_hex(16), time.time() + 3600
    write({"session/" + token: {"name": name, "until": until}}, {})
    return {"token": token, "expiresAtMs": str(int(until * 1000)), "staff": name == STAFF[0]}


def add_pet(request: Json, headers: Message) -> Json:
    who(headers, staff=True)
    pet = {"id": secrets.token_hex(16), **request["pet"], "status": "AVAILABLE",
           "species": request["pet"]["species"].strip().lower()}
    if not write({"pet/" + pet["id"]: pet}, {"pet/" + pet["id"]: 0}):
        raise Refusal("already_exists", "that id is taken", "PET_EXISTS")
    return {"pet": pet}


def pet_of(pet_id: str) -> tuple[Json, int]:
    pet, at = read("pet/" + pet_id)
    if not pet:
        raise Refusal("not_found", f"there is no pet '{pet_id}'", "PET_UNKNOWN")
    return pet, at


def all_pets() -> list[Json]:
    """Read the keys that begin with "pet/". They end before "pet0", since "0" follows "/"."""
    pets: list[Json] = []
    first = "pet/"
    while True:
        page = call(KV, "kv.v1.Kv/Range", {"key": b64(PREFIX + first), "end": b64(PREFIX + "pet0")})
        pets += [json.loads(b64decode(entry["value"])) for entry in page.get("entries", [])]
        if not page.get("more"):
            return pets
        first = f"pet/{pets[-1]['id']}\0"


def list_pets(request: Json, headers: Message) -> Json:
    species = request.get("species", "").lower()
    pets = [pet for pet in all_pets() if pet["status"] == "AVAILABLE" and species in ("", pet["species"])]
    return {"pets": sorted(pets, key=lambda pet: int(pet["price"]["minor"]))}


def total(pets: list[Json]) -> Json:
    return {"minor": str(sum(int(pet["price"]["minor"]) for pet in pets)), "currency": "EUR"}


def cart(change: Callable[[list[str], str], list[str]]) -> Method:
    def method(request: Json, headers: Message) -> Json:
        key = "cart/" + who(headers)
        while True:
            ids, at = read(key, [])
            wanted = change(ids, request.get("petId", ""))
            if wanted == ids or write({key: wanted}, {key: at}):
                pets = [pet_of(pet_id)[0] for pet_id in wanted]
                return {"cart": {"pets": pets, "total": total(pets)}}
    return method


def add(ids: list[str], pet_id: str) -> list[str]:
    if pet_of(pet_id)[0]["status"] != "AVAILABLE":
        raise Refusal("failed_precondition", "it is sold", "PET_NOT_AVAILABLE")
    return ids if pet_id in ids else ids + [pet_id]


def step(order: Json, state: str, pets: str = "", **more: Any) -> Json:
    """Move an order to its next state, and its pets with it, unless another call has moved it."""
    key = "order/" + order["id"]
    now, at = read(key)
    moved = {**order, "state": state, **more}
    changes = {"pet/" + item["petId"]: {**pet_of(item["petId"])[0], "status": pets}
               for item in order["items"] if pets}
    if now["state"] == order["state"] and write({**changes, key: moved}, {key: at}):
        return moved
    return dict(read(key)[0])


def place(key: str, name: str, agreed: Json | None) -> Json:
    """Turn the cart into an order, and reserve its pets."""
    ids, at = read("cart/" + name, [])
    if not ids:
        raise Refusal("failed_precondition", "the cart is empty", "CART_EMPTY")
    pets = [pet_of(pet_id) for pet_id in ids]
    if any(pet["status"] != "AVAILABLE" for pet, _ in pets):
        raise Refusal("failed_precondition", "a pet is sold", "PET_NOT_AVAILABLE")
    order = {"id": key, "user": name, "state": "AUTHORIZING", "attempts": 1,
             "total": total([pet for pet, _ in pets]), "createdAtMs": str(int(time.time() * 1000)),
             "items": [{"petId": pet["id"], "species": pet["species"], "name": pet["name"],
                        "price": pet["price"]} for pet, _ in pets]}
    if agreed and {**agreed, "minor": str(agreed.get("minor", 0))} != order["total"]:
        raise Refusal("failed_precondition", "the cart has another total", "TOTAL_CHANGED")
    changes = {"pet/" + pet["id"]: {**pet, "status": "RESERVED"} for pet, _ in pets}
    seen = {"pet/" + pet["id"]: revision for pet, revision in pets}
    if not write({**changes, "order/" + key: order, "cart/" + name: []},
                 {**seen, "order/" + key: 0, "cart/" + name: at}):
        raise Refusal("aborted", "another customer was faster")
    return order


def checkout(request: Json, headers: Message) -> Json:
    name = who(headers)
    key = hashlib.sha256(f"{name} {request['idempotencyKey']}".encode()).hexdigest()[:32]
    order = read("order/" + key)[0] or place(key, name, request.get("total"))
    if order["state"] == "AUTHORIZING":
        try:
            paid = pay("Authorize", key, amount=order["total"], card=request["card"])
        except Refusal as refusal:
            if refusal.code != "unavailable":  # then the outcome is unknown: the order stays open
                step(order, "CANCELLED", "AVAILABLE")
            raise
        order = step(order, "CAPTURING", paymentId=paid["id"], cardLast4=paid["cardLast4"])
    if order["state"] == "CAPTURING":
        pay("Capture", key + ".take", paymentId=order["paymentId"], all=True)
        order = step(order, "PAID", "SOLD")
    if order["state"] != "PAID":
        raise Refusal("aborted", "the order was cancelled", "ORDER_CANCELLED")
    return {"order": order}


def get_order(request: Json, headers: Message) -> Json:
    order = read("order/" + request.get("orderId", ""))[0]
    if not order or order["user"] != who(headers):
        raise Refusal("not_found", "there is no such order", "ORDER_UNKNOWN")
    return {"order": order}


def cancel(request: Json, headers: Message) -> Json:
    order = get_order(request, headers)["order"]
    if order["state"] == "PAID":
        order = step(order, "REFUNDING")
    if order["state"] == "REFUNDING":
        pay("Refund", order["id"] + ".back", paymentId=order["paymentId"], all=True)
        order = step(order, "REFUNDED", "AVAILABLE", refunded=order["total"])
    return {"order": order}


serve(int(sys.argv[1]), "petstore.v1.Petstore", {
    "Register": register, "Login": login, "AddPet": add_pet, "ListPets": list_pets,
    "GetPet": lambda request, _: {"pet": pet_of(request.get("petId", ""))[0]},
    "AddToCart": cart(add), "GetCart": cart(lambda ids, _: ids),
    "RemoveFromCart": cart(lambda ids, pet_id: [each for each in ids if each != pet_id]),
    "Checkout": checkout, "GetOrder": get_order, "CancelOrder": cancel})
