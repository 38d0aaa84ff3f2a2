"""A shop on a sick store, and its customer: see illnesses.py."""

import contextlib
import json
import re
import threading
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

from ground import wait_for

STEADY_S = 6  # Sales are steady after this long without a failure.
PURCHASE_S = 5  # A purchase that takes longer has failed, even if it is paid.
DELAYED_S = 1.5  # A purchase that takes longer counts towards the printed outage.
PAUSE_S = 0.5  # between purchases
PETS = 300  # enough for a cell that is late
CARD = "4111111111111111"

Purchase = namedtuple("Purchase", "began ended pet paid error")


def make_tokens(ground):
    """Write the tokens of a store, its operator, a shop and a payment service."""
    token, line = ground.new_token()
    lines = [line]
    for space in ("shop", "payment"):
        own, line = ground.do("kvctl", "token", "new", space).splitlines()
        ground.write(f"{space}.token", own)
        lines.append(line)
    ground.write("tokens", *lines)
    ground.write("peer.token", token)
    ground.use_token(token)


class Shop:
    """A shop, its payment service, and a customer who buys one pet after another.

    Both services get `flags`. With `twice`, each has a second process that hosts actors.
    """

    def __init__(self, store, model, flags=(), twice=False):
        self.ground = ground = store.ground
        self.purchases = []
        self.closing = threading.Event()
        lines = []
        for role in ("operator", "merchant"):
            token, line = ground.do("payctl", "token", "new", role, "petshop").splitlines()
            ground.write(role, token)
            lines.append(line)
        ground.write("pay.tokens", *lines)
        ground.write("secrets", ground.do("payctl", "secret", "new", "first").strip())
        ground.write("password", "keeper-of-the-keys")
        ground.write("staff", "sam keeper-of-the-keys")
        both = ["--model", model, "--kv", store.addresses, *flags]
        pay = ["paymentd", *both, "--kv-token-file", "payment.token", "--tokens", "pay.tokens"]
        pay += ["--secrets", "secrets", "--insecure-plaintext"]
        shop = ["petstored", *both, "--kv-token-file", "shop.token", "--payment", "ipc://pay"]
        shop += ["--payment-token-file", "merchant", "--staff", "staff", "--hash-memory", "1M"]
        self.services = []
        for stem, command in (("pay", pay), ("shop", shop)):
            for name in (stem, f"{stem}2") if twice else (stem,):
                own = ["--listen", f"ipc://{name}", *["--peer-listen", f"ipc://{name}.peer"] * twice]
                self.services.append(ground.start(name, [*command, *own]))
        self.ask("ann", "register", "ann", "--password-file", "password")
        for user in ("ann", "sam"):
            self.ask(user, "login", user, "--password-file", "password")
        self.n_pets = 0
        self.restock()
        self.payctl("issue", CARD, "--expiry=12/99", "--balance=100000.00", "--currency=EUR")

    def restock(self):
        """Import pets, until there are enough for PETS more purchases."""
        n_pets = len(self.purchases) + PETS
        if rows := [f"cat-{i},cat,Cat {i},1.00" for i in range(self.n_pets, n_pets)]:
            self.ground.write("stock.csv", "id,species,name,price", *rows)
            self.ask("sam", "import", "stock.csv")
            self.n_pets = n_pets

    def petctl(self, user, seconds, *words):
        flags = ["--address=ipc://shop", f"--session-file={user}.session", f"--timeout={seconds}s"]
        return self.ground.do("petctl", *flags, "--json", *words)

    def ask(self, user, *words):
        return self.petctl(user, 60, *words)

    def payctl(self, *words):
        flags = ["--address=ipc://pay", "--token-file=operator", "--timeout=60s"]
        return self.ground.do("payctl", *flags, *words)

    def buy(self, pet):
        """Return the error, or "". The cart may still hold pets from failed purchases."""
        try:
            cart = json.loads(self.petctl("ann", PURCHASE_S, "cart", "add", pet))
            if others := [one["id"] for one in cart["pets"] if one["id"] != pet]:
                self.petctl("ann", PURCHASE_S, "cart", "remove", *others)
            order = self.petctl("ann", PURCHASE_S, "checkout", "--card", CARD, "--expiry", "12/99")
        except AssertionError as error:
            return str(error).strip()
        return "" if json.loads(order)["state"] == "PAID" else order

    def keep_buying(self):
        while (i := len(self.purchases)) < self.n_pets:
            began, pet = time.monotonic(), f"cat-{i}"
            error = self.buy(pet)
            ended, paid = time.monotonic(), not error
            if paid and ended - began > PURCHASE_S:
                error = f"it took {ended - began:.1f} s"
            self.purchases.append(Purchase(began, ended, pet, paid, error))
            if self.closing.wait(PAUSE_S):
                return
        raise AssertionError("the shop is sold out")

    @contextlib.contextmanager
    def customer(self):
        with ThreadPoolExecutor(1) as thread:
            buying = thread.submit(self.keep_buying)
            try:
                yield
            except AssertionError as error:
                last = [f"{one.pet}: {one.error or 'sold'}" for one in self.purchases[-4:]]
                raise AssertionError("\n".join([str(error), *last])) from error
            finally:
                self.closing.set()
            buying.result()

    def failures(self, since):
        return [one for one in self.purchases if one.error and one.ended > since]

    def sales(self, since):
        return [one for one in self.purchases if not one.error and one.began > since]

    def is_steady(self, since):
        sales = self.sales(max([since, *(one.ended for one in self.failures(since))]))
        return len(sales) >= 3 and sales[-1].ended - sales[0].ended >= STEADY_S

    def outage(self, since):
        """Return the seconds until the sale that ended the last failure or delay."""
        end, failed = since, False
        for one in self.purchases:
            if one.ended > since and (failed or one.ended - one.began > DELAYED_S):
                end = one.ended
            failed = bool(one.error)
        return end - since

    def check_books(self, gap=(0, 0)):
        """Wait for interrupted orders to end, then compare pets, orders and payments.

        Purchases between the two times of `gap` may be lost, as after a restore.
        """

        def rows(text):
            return [json.loads(line) for line in text.splitlines()]

        def orders():
            return rows(self.ask("ann", "orders"))

        def pets(status):
            listed = rows(self.ask("sam", "list", "--all", "--unavailable"))
            return sorted(pet["id"] for pet in listed if pet["status"] == status)

        wait_for("all orders end", lambda: {o["state"] for o in orders()} <= {"PAID", "CANCELLED"})
        wait_for("no pet is reserved", lambda: not pets("RESERVED"))
        wait_for("no money is held", lambda: "sum 0.00, held 0.00" in self.payctl("books"))
        paid = [order for order in orders() if order["state"] == "PAID"]
        sold = pets("SOLD")
        assert sold == sorted(item["pet_id"] for order in paid for item in order["items"]), sold
        kept = [one for one in self.purchases if one.ended < gap[0] or one.began > gap[1]]
        lost = {one.pet for one in kept if one.paid} - set(sold)
        assert not lost, f"confirmed purchases are lost: {lost}"
        payments = rows(self.payctl("--json", "list", "--merchant", "petshop"))
        captured = sorted(one["id"] for one in payments if one["state"] == "CAPTURED")
        assert captured == sorted(order["payment_id"] for order in paid), captured
        books = self.payctl("books")
        earned = sum(map(int, re.findall(r"^MERCHANT\tpetshop\t(\d+)\.00 ", books, re.M)))
        assert earned == len(sold), books
