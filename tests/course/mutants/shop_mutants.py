"""Mistakes in a pet shop, for `petstore lossy` and `listing`. Those that need no lost reply are marked as `basic`."""

from mutant import Edit, Mutant, Subject, broken, right

LOSSY = Subject("petstore", "lossy", ["course/solutions/shop.py", "course/solutions/web.py"],
                'exec python3 shop.py "$@"')
SHOP = LOSSY._replace(level="basic")
LISTING = LOSSY._replace(level="listing")

AVAILABLE = 'if any(pet["status"] != "AVAILABLE" for pet, _ in pets):'
SEEN = 'for pet, revision in pets}'
OPEN = 'if refusal.code != "unavailable":  # then'
CAPTURE = 'pay("Capture", key + ".take", paymentId=order["paymentId"], all=True)'
REFUND = 'pay("Refund", order["id"] + ".back", paymentId=order["paymentId"], all=True)'
KEY = """f"{name} {request['idempotencyKey']}\""""


def wrong(name: str, old: str, new: str, *more: Edit, says: str, subject: Subject = SHOP, ci: bool = False) -> Mutant:
    return Mutant(name, subject, [("shop.py", old, new), *more], says=says, ci=ci)


def mislists(name: str, old: str, new: str, says: str, *more: Edit) -> Mutant:
    """A mistake that breaks one of the four rules of `listing`."""
    return Mutant(name, LISTING, [("shop.py", old, new), *more], 75, 75, says, ci=True)


def attempt(call: str) -> str:
    return f"try:\n            {call}\n        except Refusal:\n            pass"


PAID, REFUNDED, RESERVE = broken("an_order_is_paid"), broken("a_paid_order_is_refunded"), "one Txn reserve all pets"

MUTANTS = [
    right("right", LOSSY),
    right("right-without-retries", LOSSY, [("shop.py", "0, 0.05, 0.2:", "[0]:")]),

    wrong("sold-twice", AVAILABLE, "if False:", says="in the cart is sold", ci=True),
    wrong("one-free-pet-is-enough", AVAILABLE, AVAILABLE.replace("any", "all"), says="in the cart is sold"),
    wrong("first-pet-checked", AVAILABLE, AVAILABLE.replace("in pets", "in pets[:1]"), says="in the cart is sold"),
    wrong("added-again", '{"pet/" + pet["id"]: 0}', "{}", says="another pet has this id"),
    wrong("pets-stay-free", 'step(order, "PAID", "SOLD")', 'step(order, "PAID", "AVAILABLE")', says=PAID),
    wrong("first-pet-sold", 'in order["items"] if pets', 'in order["items"][:1] if pets', says=PAID),

    # Lists.
    right("list-right", LISTING, ci=True),
    mislists("list-needs-login", "    species = request", "    who(headers)\n    species = request", "UNAUTHENTICATED"),
    mislists("list-sorts-text", 'pet: int(pet["price"]["minor"])', 'pet: pet["price"]["minor"]', "sorted as numbers"),
    mislists("list-by-part", 'species in ("", pet["species"])', 'species in pet["species"]', "whole species"),
    mislists("list-has-sold", 'pet["status"] == "AVAILABLE" and ', "", "current status"),
    mislists("list-in-memory", "in all_pets() if", 'in all_pets() if pet["id"] in added and', "read from the store",
             ("shop.py", "STAFF = (", "added = set()\nSTAFF = ("),
             ("shop.py", '    return {"pet": pet}', '    added.add(pet["id"])\n    return {"pet": pet}')),

    # Money.
    wrong("declined-is-paid", '                step(order, "CANCELLED", "AVAILABLE")\n',
          '                return {"order": step(order, "PAID", "SOLD")}\n', says="has too little", ci=True),
    wrong("only-poor-cards-fail", OPEN, 'if refusal.reason == "CARD_UNKNOWN":\n'
          '                return {"order": step(order, "PAID", "SOLD")}\n            ' + OPEN, says="never issued"),
    wrong("cancelled-is-ok", 'if order["state"] != "PAID":', "if False:", says="has too little"),
    wrong("never-captures", CAPTURE, "pass", says=PAID),
    wrong("first-price-only", 'amount=order["total"]', 'amount=order["items"][0]["price"]', says=PAID),
    wrong("total-ignored", "if agreed and", "if False and", says="the cart costs"),
    wrong("never-refunds", REFUND, "pass", says=REFUNDED),
    wrong("refunds-first-pet", REFUND, REFUND.replace("all=True", 'minor=order["items"][0]["price"]["minor"]'),
          says="the order's whole total"),
    Mutant("frees-first-pet", SHOP, [("shop.py", 'in order["items"] if pets',
                                      'in order["items"][:1 if state == "REFUNDED" else None] if pets')],
           most=99, least=51, says="release every pet", ci=True),
    wrong("cancel-frees-again", 'if order["state"] == "PAID":', 'if order["state"] in ("PAID", "REFUNDED"):',
          says=REFUNDED),

    # Keys and users.
    wrong("repeat-buys-again", KEY, "secrets.token_hex(16)", says=broken("a_repeat_charges")),
    wrong("keys-of-all-users", KEY, 'request["idempotencyKey"]', says=broken("users_may_use_the_same_key")),
    wrong("one-payment-per-user", 'pay("Authorize", key,', 'pay("Authorize", name,',
          ("shop.py", 'key + ".take"', 'name + ".take"'), says=broken("a_repeat_charges")),
    wrong("any-users-order", ' or order["user"] != who(headers)', "", says=broken("orders_of_others")),
    wrong("any-password", 'read("user/" + name)[0] != scramble(name, password)', 'not read("user/" + name)[0]',
          says="the password is wrong"),
    wrong("staff-by-name", "(name, password) != STAFF", "name != STAFF[0]", says="the password is wrong"),
    wrong("customers-add-pets", "who(headers, staff=True)", "who(headers)", says="only staff add"),
    wrong("name-taken-over", '{"user/" + name: 0}', "{}", says=broken("a_name_is_taken_once")),

    # Lost replies.
    wrong("retries-with-new-key", '["idempotencyKey"] = key', '["idempotencyKey"] = key + str(pause)',
          subject=LOSSY, says="a new idempotency key"),
    wrong("silence-is-a-no", OPEN, "if True:  # then", subject=LOSSY, says="missing reply for a refusal"),
    wrong("silent-capture-is-paid", CAPTURE, attempt(CAPTURE), subject=LOSSY, says="only after Capture"),
    wrong("silent-refund-is-done", REFUND, attempt(REFUND), subject=LOSSY, says="only after Refund"),

    # Races: whether one shows depends on luck.
    wrong("no-compares", '{**seen, "order/" + key: 0, "cart/" + name: at}', "{}", says=RESERVE),
    wrong("pets-not-compared", '{**seen, "order/"', '{"order/"', says=RESERVE),
    wrong("first-pet-compared", SEEN, SEEN.replace("pets", "pets[:1]"), says=RESERVE),
    wrong("reserved-is-free", AVAILABLE, AVAILABLE.replace('!= "AVAILABLE"', '== "SOLD"'), says=RESERVE),
    wrong("never-reserves", '"status": "RESERVED"', '"status": "AVAILABLE"', says=RESERVE),
    wrong("cart-not-compared", "write({key: wanted}, {key: at})", "write({key: wanted}, {})",
          says="cart written only if"),
    wrong("new-key-each-call", 'pay("Authorize", key,', 'pay("Authorize", secrets.token_hex(16),',
          says="the same idempotency keys"),
]
