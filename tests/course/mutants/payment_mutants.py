"""Mistakes in a payment service, for `payment 3`."""

from mutant import Edit, Mutant, Subject, broken, right

PAYMENT = Subject("payment", "3", ["examples/payment.py"], 'exec python3 payment.py "$@"')

OPEN = 'if payment["state"] != "AUTHORIZED":'
RELEASE = 'if payment["state"] == "AUTHORIZED":'
FUNDS = 'minor > card["posted"] - card["held"]'
NEW_KEY = "if key not in self.done:"
REUSED = "if first and first != asked:"
# Whether a race shows depends on luck.
UNLOCKED = "payment.py", "with self.lock:", "if True:"

# Record a declined payment, as payment.proto asks. The solution leaves that out.
RECORDS_DECLINED = "payment.py", f"        if {FUNDS}:\n", f"""\
        if {FUNDS}:
            payment = self.record(who, "DECLINED", ask["idempotencyKey"])
            payment["amount"], self.card_of[payment["id"]] = ask["amount"], card
"""
# Add Refund, which level 3 doesn't need. An OK from it still has to be true.
REFUNDS = "payment.py", "    def Void(", """\
    def Refund(self, who, ask):
        payment = self.find(who, ask)
        if payment["state"] not in ("CAPTURED", "REFUNDED"):
            raise Refusal("failed_precondition", "PAYMENT_NOT_CAPTURED")
        left = int(payment.get("capturedMinor", payment["amount"]["minor"])) - payment.get("refundedMinor", 0)
        back, card = left if ask.get("all") else int(ask.get("minor", 0)), self.card_of[payment["id"]]
        if not 0 < back <= left:
            raise Refusal("failed_precondition", "AMOUNT_TOO_LARGE")
        card["posted"] += back
        self.earned[who, card["currency"]] = self.earned.get((who, card["currency"]), 0) - back
        payment["refundedMinor"] = payment.get("refundedMinor", 0) + back
        payment["state"] = "REFUNDED" if back == left else payment["state"]
        return {"payment": payment}

    def Void("""


def wrong(name: str, old: str, new: str, *more: Edit, says: str, ci: bool = False) -> Mutant:
    return Mutant(name, PAYMENT, [("payment.py", old, new), *more], says=says, ci=ci)


def race(name: str, before: str, says: str) -> Mutant:
    return wrong(name, before, "time.sleep(0.002); " + before, UNLOCKED, says=says)


def wrong_after(base: list[Edit], name: str, old: str, new: str, says: str) -> Mutant:
    return Mutant(name, PAYMENT, [*base, ("payment.py", old, new)], says=says, ci=True)


DECLINED, AS_TEXT = "a declined payment holds nothing", "compare it as a number"
HELD, EARNED = r"expected +balance\.held", broken("a_merchant_gets_only")

MUTANTS = [
    right("right", PAYMENT, ci=True),
    right("right-with-declined-and-refund", PAYMENT, [RECORDS_DECLINED, REFUNDS], ci=True),
    Mutant("balance-without-available", PAYMENT, [("payment.py", '("available", posted - held)', '("available", 0)')],
           most=99, says=r"(?s)\A(?!.*violates safety)", ci=True),
    Mutant("wrong-scheme", PAYMENT, [("payment.py", '"mastercard"', '"master"')], most=99, least=80,
           says="card_scheme"),
    Mutant("wrong-reason", PAYMENT, [("payment.py", "INSUFFICIENT_FUNDS", "NO_MONEY")], most=99, least=80,
           says="the reason INSUFFICIENT_FUNDS"),

    # States.
    wrong("capture-again", OPEN, "if False:", says="an error, since the payment is captured", ci=True),
    wrong("capture-after-void", OPEN, 'if payment["state"] == "CAPTURED":', says="payment is voided"),
    wrong("part-stays-open", 'state="CAPTURED"', 'state="CAPTURED" if minor == held else "AUTHORIZED"',
          says="payment is captured"),
    wrong("void-after-capture", 'if payment["state"] == "CAPTURED":', "if False:",
          ("payment.py", RELEASE, 'if payment.get("amount"):'), says="payment is captured", ci=True),
    wrong("void-of-capture-is-ok", 'if payment["state"] == "CAPTURED":', "if False:", says="payment is captured"),
    wrong("void-again", RELEASE, 'if payment.get("amount"):', says=HELD),
    wrong("void-leaves-it-open", '            payment["state"] = "VOIDED"\n',
          '            payment = {**payment, "state": "VOIDED"}\n', says="payment is voided"),
    wrong("void-releases-all", '["held"] -= int(payment["amount"]["minor"])', '["held"] = 0', says=HELD),
    wrong("early-void-forgotten", 'self.done[who, key] = ({}, {"payment": self.record(who, "VOIDED", key)})',
          'self.record(who, "VOIDED", key)', says="a Void has named this key"),
    wrong_after([RECORDS_DECLINED], "void-releases-declined", RELEASE,
                'if payment["state"] in ("AUTHORIZED", "DECLINED"):', DECLINED),
    wrong_after([RECORDS_DECLINED], "capture-of-declined", OPEN,
                'if payment["state"] in ("CAPTURED", "VOIDED"):', DECLINED),
    wrong_after([RECORDS_DECLINED, REFUNDS], "refund-of-declined", 'not in ("CAPTURED", "REFUNDED")',
                'in ("AUTHORIZED", "VOIDED")', DECLINED),
    wrong_after([REFUNDS], "void-releases-refunded", RELEASE, 'if payment["state"] in ("AUTHORIZED", "REFUNDED"):',
                "since all was refunded"),
    wrong_after([REFUNDS], "refund-forgets-parts", ' - payment.get("refundedMinor", 0)', "", "less is left to refund"),
    wrong_after([REFUNDS], "refund-repeats", NEW_KEY, 'if key not in self.done or method == "Refund":',
                "these calls are repeats"),

    # Amounts.
    wrong_after([], "capture-compares-texts", "if not 0 < minor <= held:",
                'if minor <= 0 or ask.get("minor", "") > payment["amount"]["minor"]:', AS_TEXT),
    wrong_after([REFUNDS], "refund-compares-texts", "if not 0 < back <= left:",
                "if back <= 0 or str(back) > str(left):", AS_TEXT),
    wrong("ignores-held", FUNDS, 'minor > card["posted"]', says="the card has less"),
    wrong("one-cent-over", FUNDS, FUNDS + " + 1", says="the card has less"),
    wrong("hold-replaces", 'card["held"] += minor', 'card["held"] = minor', says=HELD),
    wrong("negative-amount", '0 < int(money.get("minor", 0))', '0 != int(money.get("minor", 0))', says="is negative"),
    wrong("negative-capture", "0 < minor <= held", "minor <= held", says="is negative"),
    wrong("zero-captures-all", 'held if ask.get("all") else int(ask.get("minor", 0))', 'int(ask.get("minor", 0)) or held',
          says="the amount is 0", ci=True),
    wrong_after([REFUNDS], "zero-refunds-all", 'left if ask.get("all") else int(ask.get("minor", 0))',
                'int(ask.get("minor", 0)) or left', "the amount is 0"),
    wrong("captures-more", "0 < minor <= held", '0 < minor <= card["held"]', says="only 300 are authorized"),
    wrong("capture-releases-all", 'card["held"] -= held', 'card["held"] = 0', says=HELD),
    wrong("rest-stays-held", 'card["held"] -= held', 'card["held"] -= minor', says=broken("capturing_a_part")),
    wrong("card-pays-all", 'card["posted"] -= minor', 'card["posted"] -= held', says=broken("capturing_a_part")),
    wrong("merchant-gets-all", "self.earned.get(account, 0) + minor", "self.earned.get(account, 0) + held",
          says=EARNED),
    wrong("earnings-replaced", "self.earned.get(account, 0) + minor", "minor", says=EARNED),
    wrong("all-earned-in-euros", '(who, card["currency"])', '(who, "EUR")', says=EARNED),
    wrong("any-currency", 'card["currency"] != ask["amount"]["currency"]', "False", says="the card is in EUR"),
    wrong("released-before-check", "        if not 0 < minor <= held:\n",
          '        if not 0 < minor <= held:\n            card["held"] -= held\n', says=broken("a_refused_call")),

    # Cards and merchants.
    wrong("issued-again", "if number in self.cards:", "if False:", says="the card exists"),
    wrong("year-ignored", '("expiryMonth", "expiryYear")', '("expiryMonth",)', says="the reason CARD_EXPIRY_WRONG"),
    wrong("merchant-issues", '        if who != "operator":\n            raise Refusal("permission_denied")\n        if number',
          "        if number", says="only an operator issues"),
    wrong("any-merchants-payment", 'payment["merchant"] == who and ', "", says="another merchant's"),
    wrong("one-id-a-second", "time.time_ns():032x", "int(time.time()):032x", says="id: not"),
    wrong("keys-of-all-merchants", '(who, str(ask["idempotencyKey"]))', '("shop", str(ask["idempotencyKey"]))',
          says=broken("nobody_moves_the_money_of_others")),

    # Repeats.
    wrong("authorize-repeats", NEW_KEY, 'if key not in self.done or method == "Authorize":',
          says=broken("a_repeat_moves")),
    wrong("decline-forgotten", NEW_KEY, "if key not in self.done or isinstance(self.done[key][1], Refusal):",
          says="this key was declined"),
    wrong("only-last-key", NEW_KEY, "if key not in list(self.done)[-1:]:", says=broken("a_repeat_moves")),
    wrong("parameters-ignored", REUSED, "if False:", says="used for another call", ci=True),
    wrong("only-method-compared", REUSED, 'if first and first["method"] != method:', says="used for another call"),
    wrong("voided-key-is-ok", 'method == "Authorize" and answer', "False and answer", says="a Void has named this key"),

    right("slow", PAYMENT, [("payment.py", "with self.lock:", "with self.lock:\n                time.sleep(0.02)")]),
    race("authorize-race", 'card["held"] += minor', says=broken("many_at_once")),
    wrong("print-in-authorize", 'card["held"] += minor', 'print(minor, file=sys.stderr); card["held"] += minor', UNLOCKED,
          says=broken("many_at_once")),
    race("capture-race", 'card["held"] -= held', says="Capture of one payment at the same time"),
    race("void-race", 'payment["state"] = "VOIDED"', says="between the check of the state"),
    race("repeat-race", "self.done[key] = (asked, getattr", says=broken("repeats_at_the_same_time")),
    wrong("earnings-race", "self.earned.get(account, 0) + minor",
          "self.earned.get(account, 0) + (time.sleep(0.002) or minor)", UNLOCKED,
          says=broken("what_many_cards_pay_at_once")),
]
