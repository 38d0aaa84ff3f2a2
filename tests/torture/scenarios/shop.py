"""petstored in both models: a purchase and its refund, judged by the books and by who owns the pet."""
from functools import partial
from signal import SIGTERM

from calls import Json, daemon, request
from run import Run, Scenario, Wrong, expect

from . import payment
from .payment import CARD, euros

PASSWORD = 'a long enough password'
BALANCE, PRICE = 10000, 2500
PET = 'cat-olive'


class Shop:
    """A store, a bank with one card, and the victim."""

    def __init__(self, run: Run, model: str) -> None:
        self.run = run
        self.tokens: dict[str, str] = {}
        payment.write_credentials(run)
        (run.folder / 'merchant').write_text(payment.token(run, 'merchant')[0])
        (run.folder / 'staff').write_text(f'sam {PASSWORD}\n')
        stores = [daemon(run, 'kvd', '--no-auth', '--engine', 'memory') for _ in range(2)]
        self.bank = daemon(run, 'paymentd', '--insecure-plaintext', '--kv', stores[0].ipc,
                           '--tokens', 'tokens', '--secrets', 'secrets')
        self.ask_bank('IssueCard', idempotencyKey='issue-key-00000001', card=CARD, balance=euros(BALANCE))
        self.server = daemon(run, 'petstored', '--model', model, '--kv', stores[1].ipc, '--staff', 'staff',
                             '--payment', self.bank.ipc, '--payment-token-file', 'merchant',
                             '--hash-memory', '8K', '--hash-passes', '1', victim=True)

    def ask_bank(self, method: str, **body: object) -> Json:
        return self.run.until(lambda: payment.call(self.run, self.bank, 'operator', method, **body))

    def call(self, user: str, method: str, /, **body: object) -> Json | None:
        return request(self.run, self.server.http, f'/petstore.v1.Petstore/{method}', body,
                       {'authorization': f'Bearer {self.tokens[user]}'} if user in self.tokens else {})

    def ask(self, user: str, method: str, /, **body: object) -> Json:
        """Repeat a call until it succeeds. Use this while the fault is lifted."""
        return self.run.until(lambda: self.call(user, method, **body))

    def step(self, method: str, **body: object) -> Json:
        """Make Ann's call under the fault, and repeat it as a client would."""
        self.run.arm()
        reply = self.run.retry(lambda: self.call('ann', method, **body))
        self.run.lift()
        if blaming := [error for error in self.run.errors if 'used up (arena_size_max)' in error]:
            raise Wrong('message', blaming[0])  # no call here is near that limit
        return reply

    def stock(self) -> None:
        self.run.until(lambda: self.call('', 'Register', user='ann', password=PASSWORD) is not None)
        self.tokens['sam'] = self.ask('', 'Login', user='sam', password=PASSWORD)['token']
        self.ask('sam', 'AddPet', pet={'id': PET, 'species': 'cat', 'name': 'Olive', 'price': euros(PRICE)})

    def fill_cart(self) -> None:
        self.tokens['ann'] = self.step('Login', user='ann', password=PASSWORD)['token']
        pets = self.step('ListPets')['pets']
        cart = self.step('AddToCart', petId=PET)['cart']
        expect(cart == {'pets': pets, 'total': euros(PRICE)}, cart, pets)

    def audit(self, order: Json, state: str, status: str, paid: int) -> None:
        """Check that Ann's orders, the pet and the books all agree with the reply that she got."""
        expect(order['state'] == state and [item['petId'] for item in order['items']] == [PET], order)
        orders = self.ask('ann', 'ListOrders')['orders']
        expect(orders == [order], orders)
        pet = self.ask('', 'GetPet', petId=PET)['pet']
        expect(pet['status'] == status, pet)
        books = self.ask_bank('ListAccounts')
        expect([payment.posted(books, kind) for kind in ('MERCHANT', 'CARD', 'EXTERNAL')]
               == [paid, BALANCE - paid, -BALANCE], books)
        expect(not any(int(account.get('held', {}).get('minor', 0)) for account in books['accounts']), books)


def buy_and_refund(model: str, run: Run) -> None:
    run.lift()
    shop = Shop(run, model)
    shop.stock()
    shop.fill_cart()
    order = shop.step('Checkout', idempotencyKey='buy', card=CARD, total=euros(PRICE))['order']
    shop.audit(order, 'PAID', 'SOLD', PRICE)
    run.until(lambda: not shop.ask('ann', 'GetCart')['cart'].get('pets'), 'lost')
    shop.audit(shop.step('CancelOrder', orderId=order['id'])['order'], 'REFUNDED', 'AVAILABLE', 0)
    expect(run.end(shop.server, SIGTERM) == 0, run.errors[-1:])


SCENARIOS = {
    'petstored': Scenario('petstored', partial(buy_and_refund, 'calls')),
    'petstored-actors': Scenario('petstored', partial(buy_and_refund, 'actors')),
}
