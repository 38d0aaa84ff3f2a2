"""Mistakes in a payment service, for `payment 3`."""

from mutant import Edit, Mutant, Subject, right

PAYMENT = Subject("payment", "3", ["examples/payment.py"], 'exec python3 payment.py "$@"')

OPEN = 'if payment["state"] != "AUTHORIZED":'
RELEASE = 'if payment["state"] == "AUTHORIZED":'
FUNDS = 'minor > card["posted"] - card["held"]'
NEW_KEY = "if key not in self.done:"
REUSED = "if first and first != asked:"
# Whether a race shows depends on luck.
UNLOCKED = "payment.py", "with self.lock:", "if True:"


def wrong(name: str, old: str, new: str, *more: Edit, says: str = "", ci: bool = False) -> Mutant:
    return Mutant(name, PAYMENT, [("payment.py", old, new), *more], says=says, ci=ci)


def race(name: str, before: str) -> Mutant:
    return wrong(name, before, "time.sleep(0.002); " + before, UNLOCKED)


MUTANTS = [
    right("right", PAYMENT, ci=True),
    Mutant("balance-without-available", PAYMENT, [("payment.py", '("available", posted - held)', '("available", 0)')],
           most=99, says=r"(?s)\A(?!.*violates safety)", ci=True),
    Mutant("wrong-scheme", PAYMENT, [("payment.py", '"mastercard"', '"master"')], most=99, least=80),
    Mutant("wrong-reason", PAYMENT, [("payment.py", "INSUFFICIENT_FUNDS", "NO_MONEY")], most=99, least=80),

    # States.
    wrong("capture-again", OPEN, "if False:", says="an error, since the payment is captured", ci=True),
    wrong("capture-after-void", OPEN, 'if payment["state"] == "CAPTURED":'),
    wrong("part-stays-open", 'state="CAPTURED"', 'state="CAPTURED" if minor == held else "AUTHORIZED"'),
    wrong("void-after-capture", 'if payment["state"] == "CAPTURED":', "if False:",
          ("payment.py", RELEASE, 'if payment.get("amount"):'), ci=True),
    wrong("void-of-capture-is-ok", 'if payment["state"] == "CAPTURED":', "if False:"),
    wrong("void-again", RELEASE, 'if payment.get("amount"):'),
    wrong("void-leaves-it-open", '            payment["state"] = "VOIDED"\n',
          '            payment = {**payment, "state": "VOIDED"}\n'),
    wrong("void-releases-all", '["held"] -= int(payment["amount"]["minor"])', '["held"] = 0'),
    wrong("early-void-forgotten", 'self.done[who, key] = ({}, {"payment": self.record(who, "VOIDED", key)})',
          'self.record(who, "VOIDED", key)'),

    # Amounts.
    wrong("ignores-held", FUNDS, 'minor > card["posted"]'),
    wrong("one-cent-over", FUNDS, FUNDS + " + 1"),
    wrong("hold-replaces", 'card["held"] += minor', 'card["held"] = minor'),
    wrong("negative-amount", '0 < int(money.get("minor", 0))', '0 != int(money.get("minor", 0))'),
    wrong("negative-capture", "0 < minor <= held", "minor <= held"),
    wrong("captures-more", "0 < minor <= held", '0 < minor <= card["held"]'),
    wrong("capture-releases-all", 'card["held"] -= held', 'card["held"] = 0'),
    wrong("rest-stays-held", 'card["held"] -= held', 'card["held"] -= minor'),
    wrong("card-pays-all", 'card["posted"] -= minor', 'card["posted"] -= held'),
    wrong("merchant-gets-all", "self.earned.get(account, 0) + minor", "self.earned.get(account, 0) + held"),
    wrong("earnings-replaced", "self.earned.get(account, 0) + minor", "minor"),
    wrong("all-earned-in-euros", '(who, card["currency"])', '(who, "EUR")'),
    wrong("any-currency", 'card["currency"] != ask["amount"]["currency"]', "False"),
    wrong("released-before-check", "        if not 0 < minor <= held:\n",
          '        if not 0 < minor <= held:\n            card["held"] -= held\n'),

    # Cards and merchants.
    wrong("issued-again", "if number in self.cards:", "if False:"),
    wrong("year-ignored", '("expiryMonth", "expiryYear")', '("expiryMonth",)'),
    wrong("merchant-issues", '        if who != "operator":\n            raise Refusal("permission_denied")\n        if number',
          "        if number"),
    wrong("any-merchants-payment", 'payment["merchant"] == who and ', ""),
    wrong("one-id-a-second", "time.time_ns():032x", "int(time.time()):032x"),
    wrong("keys-of-all-merchants", '(who, str(ask["idempotencyKey"]))', '("shop", str(ask["idempotencyKey"]))'),

    # Repeats.
    wrong("authorize-repeats", NEW_KEY, 'if key not in self.done or method == "Authorize":'),
    wrong("decline-forgotten", NEW_KEY, "if key not in self.done or isinstance(self.done[key][1], Refusal):"),
    wrong("only-last-key", NEW_KEY, "if key not in list(self.done)[-1:]:"),
    wrong("parameters-ignored", REUSED, "if False:", ci=True),
    wrong("only-method-compared", REUSED, 'if first and first["method"] != method:'),
    wrong("voided-key-is-ok", 'method == "Authorize" and answer', "False and answer"),

    race("authorize-race", 'card["held"] += minor'),
    race("capture-race", 'card["held"] -= held'),
    race("void-race", 'payment["state"] = "VOIDED"'),
    race("repeat-race", "self.done[key] = (asked, getattr"),
    wrong("earnings-race", "self.earned.get(account, 0) + minor",
          "self.earned.get(account, 0) + (time.sleep(0.002) or minor)", UNLOCKED),
]
