// Journeys of customers whose purchase is interrupted: by a reload, a declined card, another
// screen or a logout.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { addPet, browser, call, check, choose, gate, headline, HURRY, logIn, openCart, PASSWORD, pay, register, removePet, sell, SHOP, staffTab, tab, visitor } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

after(() => browser.close());

/** @param {Page} page */
const banner = (page) => page.getByRole("region", { name: "Your purchases" });

/**
 * A new customer at the checkout, with a new pet in the cart.
 * @param {string} name of the pet
 * @param {() => void} [script] runs first in each page
 */
async function atTheTill(name, script) {
  const user = `${name.toLowerCase()}-${process.pid}`, pet = await addPet({ name });
  await call("Register", { user, password: PASSWORD });
  const { token } = await call("Login", { user, password: PASSWORD });
  await call("AddToCart", { petId: pet.id }, token);
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  if (script) await context.addInitScript(script);
  const page = await tab(context, "?screen=checkout", { user, token, staff: false });
  await page.getByLabel("Card number").waitFor();
  return { page, user, token, pet };
}

describe("a purchase belongs to the customer", { concurrency: 3 }, () => {
  test("a reload while paying cancels nothing, and every tab learns the outcome", async () => {
    // The call is still on its way when the page is reloaded.
    const { page, token } = await atTheTill("Zabaione", () => {
      const send = fetch;
      globalThis.fetch = (url, options) => {
        if (!String(url).endsWith("/Checkout")) return send(url, options);
        sessionStorage.setItem("sent", JSON.stringify(options));
        return new Promise(() => {});
      };
    });
    await page.context().clock.setFixedTime(Date.now() + 864e5); // a clock that is a day ahead hides no purchase
    const other = await tab(page.context(), "?species=dog");
    await other.getByRole("button", { name: /^Log out/ }).waitFor();
    let open = true; // the payment service takes its time
    await page.context().route(/\/(ListOrders|GetOrder)$/, async (route) => {
      const response = await route.fetch(), text = await response.text();
      await route.fulfill({ response, body: open ? text.replace(/"PAID"/, '"AUTHORIZING"') : text });
    });
    await pay(page, "Accepted");
    const sent = JSON.parse(await (await page.waitForFunction(() => sessionStorage.getItem("sent"))).jsonValue() ?? "");
    assert.equal(sent.keepalive, true);
    await page.reload();
    await headline(page, "Zabaione is ready to go home.");
    await call("Checkout", JSON.parse(sent.body), token);
    await headline(page, "We’re confirming your payment.");
    await banner(other).getByText("We’re confirming your payment for Zabaione").waitFor();
    open = false;
    await headline(page, "Zabaione is yours.");
    await banner(other).getByText("Zabaione is yours.").waitFor();
    await page.context().unrouteAll({ behavior: "ignoreErrors" });
    await other.reload();
    await banner(other).getByRole("link", { name: "View receipt" }).click();
    await headline(other, "Zabaione is yours.");
    await banner(other).locator("p").waitFor({ state: "detached" });
    await page.context().close();
  });

  test("a pet that is held after a declined card is on every screen, until logout and again after login", async () => {
    const { page, user, pet } = await atTheTill("Cannolo"), held = /^Your card was declined\. Cannolo is reserved for you \([123]\d:\d\d left\)\.$/;
    await page.context().clock.setFixedTime(Date.now() - 864e5);
    await pay(page, "Declined");
    await page.getByText(/^Reserved for you \([123]\d:\d\d left\)\.$/).waitFor();
    const other = await tab(page.context(), `?screen=pet&id=${pet.id}`);
    await banner(other).getByText(held).waitFor();
    await other.getByText("Reserved for you.").waitFor();
    await check(other, "a pet that is held");
    await openCart(other);
    await headline(other, "Your payment for Cannolo was declined.");

    const titles = [await page.title(), await other.title()];
    assert.deepEqual(titles, ["Cart – The pet shop", "Your order – The pet shop"], "titles stay in the browser's history");
    await page.context().route("**/Logout", () => {}); // the shop doesn't answer
    await page.getByRole("button", { name: /^Log out/ }).click();
    for (const one of [page, other]) {
      await one.getByRole("link", { name: "Log in" }).waitFor();
      await one.getByLabel("Search").waitFor();
      assert.equal(await banner(one).innerText(), "");
    }
    await other.goBack();
    await headline(other, "Log in");
    assert.doesNotMatch(await other.evaluate(() => JSON.stringify([localStorage, sessionStorage, document.body.innerText])), new RegExp(`${pet.id}|cannolo`, "i"));

    const cart = gate(); // the login ends only after the customer has moved on
    await page.route("**/GetCart", (route) => cart.opened.then(() => route.continue()));
    await logIn(page, user, PASSWORD);
    await banner(page).getByRole("link", { name: "Pay now" }).click();
    cart.open();
    await headline(other, "Your payment for Cannolo was declined.");
    await pay(page, "Accepted");
    for (const one of [page, other]) await headline(one, "Cannolo is yours.");
    await page.context().close();
  });

  test("a purchase without a reply is repeated every two seconds, also behind other screens", async () => {
    const { page } = await atTheTill("Tiramisu", HURRY), sixth = gate(), back = gate();
    let asked = 0, away = true;
    await page.route("**/Checkout", async (route) => {
      if (++asked < 6) return route.abort();
      if (!away) return route.continue();
      sixth.open();
      await back.opened;
      return route.abort();
    });
    await page.evaluate(() => new MutationObserver(() => {
      if (/Checking again in ([3-9]|\d\d)/.test(document.body.textContent ?? "")) document.body.dataset.slow = "yes";
    }).observe(document.body, { childList: true, subtree: true }));
    await pay(page, "Accepted");
    await sixth.opened;
    assert.equal(await page.locator("body").getAttribute("data-slow"), null, "a restarted shop waits only 5 s");
    await page.getByRole("link", { name: "Pets", exact: true }).click();
    await banner(page).getByText("We’re confirming your payment for Tiramisu").waitFor();
    away = false;
    back.open();
    await banner(page).getByText("Tiramisu is yours.").waitFor();
    await banner(page).getByRole("button", { name: "Dismiss" }).click();
    await banner(page).locator("p").waitFor({ state: "detached" });
    await page.context().close();
  });

  test("a pet that was swapped into the cart elsewhere is not paid for", async () => {
    const [{ page, token, pet }, twin] = await Promise.all([atTheTill("Ricciarello"), addPet({ name: "Savoiardo" })]);
    await page.route("**/Checkout", async (route) => {
      await call("AddToCart", { petId: twin.id }, token); // at the same price
      await call("RemoveFromCart", { petId: pet.id }, token);
      await route.continue();
    });
    await pay(page, "Accepted");
    await page.getByText("Your cart has changed.").waitFor();
    await headline(page, "Savoiardo is ready to go home.");
    assert.deepEqual((await call("ListOrders", {}, token)).orders ?? [], []);
    await page.context().close();
  });

  test("a visitor is told of pets that are lost by a reload or during a login", async () => {
    const [removed, sold, left] = await Promise.all(["Cassata", "Granita", "Crostata"].map((name) => addPet({ name })));
    const page = await visitor();
    for (const { name } of [removed, sold, left]) await choose(page, name);
    await removePet(removed.id);
    await page.goto(`${SHOP}?screen=checkout`);
    await banner(page).getByText("Sorry, Cassata is no longer available.").waitFor();
    await headline(page, "Two pets are ready to go home.");
    await banner(page).getByRole("button", { name: "Dismiss" }).click();
    await sell(sold.id);
    await page.route("**/AddToCart", (route) => route.fulfill({ status: 500, json: { code: "internal" } }), { times: 1 }); // a failed merge loses nothing
    await register(page);
    await page.getByRole("button", { name: "Pay €12.00" }).waitFor();
    await banner(page).getByText("Sorry, Granita is no longer available.").waitFor();
    await page.reload();
    await headline(page, "Crostata is ready to go home.");
    await banner(page).getByText("Sorry, Granita is no longer available.").waitFor();
    await check(page, "a lost pet");
    await removePet(left.id);
    await page.reload();
    await headline(page, "Your cart is empty.");
    await banner(page).getByText("Sorry, Granita and Crostata are no longer available.").waitFor();
    await page.getByRole("button", { name: /^Log out/ }).click();
    await banner(page).locator("p").waitFor({ state: "detached" });
    await page.context().close();
  });

  test("the notice of a sold pet outlives a reload during its removal from the cart", async () => {
    const { page, token, pet } = await atTheTill("Baci"), removed = gate();
    await call("AddToCart", { petId: (await addPet({ name: "Brutti" })).id }, token);
    await page.route("**/RemoveFromCart", (route) => route.fetch().then(removed.open), { times: 1 }); // the reply never arrives
    await sell(pet.id);
    await page.reload();
    await removed.opened;
    await page.reload();
    await headline(page, "Brutti is ready to go home.");
    assert.equal(await banner(page).innerText(), "Sorry, Baci is no longer available.");
    await page.context().close();
  });

  test("the notice of a lost pet goes when the pet is on sale again", async () => {
    const [{ page: buyer, token, pet }, page] = await Promise.all([atTheTill("Cuccia"), visitor()]);
    await choose(page, "Cuccia");
    await pay(buyer, "Accepted");
    await headline(buyer, "Cuccia is yours.");
    await openCart(page);
    await banner(page).getByText("Sorry, Cuccia is no longer available.").waitFor();
    await page.goto(`${SHOP}?screen=pet&id=${pet.id}`);
    await headline(page, "Cuccia");
    assert.match(await banner(page).innerText(), /^Sorry/, "a sold pet's own screen keeps the notice");
    await call("CancelOrder", { orderId: new URL(buyer.url()).searchParams.get("id") }, token);
    await buyer.reload();
    await buyer.getByText("Returned and refunded").waitFor();
    await page.goto(`${SHOP}?text=Cuccia`);
    await page.getByRole("button", { name: "Add Cuccia to cart" }).waitFor();
    assert.equal(await banner(page).innerText(), "");
    await Promise.all([page.context().close(), buyer.context().close()]);
  });

  test("a customer is told once of the pets that staff removed during a logout", async () => {
    const [{ page, user, token, pet }, second, third] = await Promise.all([atTheTill("Cantucci"), addPet({ name: "Pignolo" }), addPet({ name: "Pizzella" }), addPet({ name: "Mandorlato" })]);
    const other = (await call("Login", { user, password: PASSWORD })).token, told = banner(page).getByText(/^Sorry/);
    for (const { id } of [second, third]) await call("AddToCart", { petId: id }, token);
    await page.getByRole("button", { name: /^Log out/ }).click();
    await removePet(pet.id);
    assert.deepEqual((await call("GetCart", {}, other)).cart.removedPets, [{ id: pet.id, name: "Cantucci" }]);
    const cleared = page.waitForResponse("**/RemoveFromCart");
    await logIn(page, user, PASSWORD);
    assert.equal(await told.innerText(), "Sorry, Cantucci is no longer available.");
    await cleared;
    await banner(page).getByRole("button", { name: "Dismiss" }).click();
    await openCart(page);
    await headline(page, "Two pets are ready to go home.");
    assert.equal(await banner(page).innerText(), "");

    // This login changes the cart before it reads it.
    await page.getByRole("button", { name: /^Log out/ }).click();
    for (const { id } of [second, third]) await removePet(id);
    await choose(page, "Mandorlato");
    await logIn(page, user, PASSWORD);
    assert.equal(await told.innerText(), "Sorry, Pignolo and Pizzella are no longer available.");
    await page.context().close();
  });

  test("the notice of a reserved pet follows its status", async () => {
    const [{ page: buyer, token, pet }, page] = await Promise.all([atTheTill("Mustazzolo"), visitor()]);
    await page.evaluate(HURRY);
    await choose(page, "Mustazzolo");
    await pay(buyer, "Declined");
    await buyer.getByText(/^Reserved for you/).waitFor();
    await openCart(page);
    await banner(page).getByText("Sorry, Mustazzolo is reserved for another order, and no longer in your cart.").waitFor();
    await buyer.getByRole("button", { name: "Cancel order" }).click();
    await buyer.getByRole("button", { name: /^Confirm/ }).click();
    await headline(buyer, "Your order for Mustazzolo was cancelled.");
    await banner(page).getByText("Mustazzolo is on sale again, but no longer in your cart.").waitFor();
    await call("AddToCart", { petId: pet.id }, token);
    await openCart(buyer);
    await pay(buyer, "Accepted");
    await headline(buyer, "Mustazzolo is yours.");
    await banner(page).getByText("Sorry, Mustazzolo is no longer available.").waitFor();
    await call("CancelOrder", { orderId: new URL(buyer.url()).searchParams.get("id") }, token);
    await page.reload();
    await banner(page).getByRole("link", { name: "View Mustazzolo" }).click();
    await page.getByRole("button", { name: "Add to cart" }).waitFor();
    assert.equal(await banner(page).innerText(), "");
    await Promise.all([page.context().close(), buyer.context().close()]);
  });

  test("a pet can be removed from a declined order, but not once that is paid", async () => {
    const [{ page, token }, dear] = await Promise.all([atTheTill("Cremino"), addPet({ name: "Diplomatico" })]);
    await call("AddToCart", { petId: dear.id }, token);
    await page.reload();
    await pay(page, "Insufficient funds");
    await page.getByText(/^Reserved for you/).waitFor();
    await check(page, "a declined order");
    await page.getByRole("button", { name: "Remove Diplomatico from order" }).click();
    await headline(page, "Cremino is ready to go home.");
    assert.deepEqual(await page.locator(".error:visible, .notice:visible, #recent p").allInnerTexts(),
      ["We’ve removed Diplomatico and cancelled the order. You weren’t charged. Pets in your cart aren’t reserved."]);
    assert.equal((await call("GetPet", { petId: dear.id })).pet.status, "AVAILABLE");
    await page.getByRole("button", { name: "Pay €12.00" }).click();
    await page.getByText(/^Reserved for you/).waitFor();

    const orderId = new URL(page.url()).searchParams.get("order"), card = { number: "4111111111111111", expiryMonth: 12, expiryYear: 2030 };
    await page.route("**/GetOrder", (route) => call("Checkout", { orderId, card, idempotencyKey: "elsewhere" }, token).then(() => route.continue()), { times: 1 });
    await page.getByRole("button", { name: "Remove Cremino from order" }).click();
    await headline(page, "Cremino is yours.");
    await page.context().close();
  });

  test("registering again after a lost request or reply logs in, but only to one's own account", async () => {
    const page = await visitor(), user = `lost-${process.pid}`, taken = `taken-${process.pid}`;
    /** @param {string} name @param {string} text */
    const submit = async (name, text) => {
      await page.getByLabel("Name").fill(name);
      await page.getByRole("button", { name: "Register" }).click();
      await page.getByText(text).waitFor();
    };
    await call("Register", { user: taken, password: "someone else’s" });
    await page.goto(`${SHOP}?screen=register`);
    await page.evaluate(HURRY);
    await page.getByLabel("Password").fill(PASSWORD);
    for (const [name, next] of [[taken, "This username is taken."], [user, "We can’t reach the shop."]]) {
      await page.route("**/Register", (route) => route.fetch().then(() => route.abort()), { times: 1 });
      await submit(name, "We can’t reach the shop.");
      if (name === user) await page.route("**/Login", (route) => route.abort());
      await submit(name, next);
    }
    await page.unroute("**/Login");
    await submit(user, `Log out ${user}`);
    await page.context().close();
  });

  test("a maximum price of 0 lists no pet", async () => {
    const page = await visitor();
    await page.getByLabel("Maximum price").fill("0");
    await page.getByText("No pets match these filters").waitFor();
    await page.getByLabel("Maximum price").clear();
    await page.locator(".card").first().waitFor();
    await page.context().close();
  });

  test("pets that an expired session couldn't put back stay out of the next customer's cart", async () => {
    const { page, token } = await atTheTill("Frittella"), next = `next-${process.pid}`;
    await call("Register", { user: next, password: PASSWORD });
    await pay(page, "Declined");
    await page.getByText(/^Reserved for you/).waitFor();
    await call("CancelOrder", { orderId: new URL(page.url()).searchParams.get("order") }, token);
    await page.route("**/AddToCart", (route) => call("Logout", {}, token).then(() => route.continue()), { times: 1 });
    await page.getByRole("button", { name: "Add Frittella to cart again" }).click();
    await logIn(page, next, PASSWORD);
    await page.getByLabel("Password").waitFor({ state: "detached" }); // the merge has ended
    const session = await call("Login", { user: next, password: PASSWORD });
    assert.deepEqual((await call("GetCart", {}, session.token)).cart?.pets ?? [], []);
    await page.context().close();
  });

  test("a full store that rejects the merge leaves the saved cart usable", async () => {
    const [{ page: first, user }, page] = await Promise.all([atTheTill("Meringa"), visitor(), addPet({ name: "Mostacciolo" })]);
    await first.context().close();
    await choose(page, "Mostacciolo");
    await page.route("**/AddToCart", (route) => route.fulfill({ status: 429, json: { code: "resource_exhausted", message: "there is no room for that" } }));
    await logIn(page, user, PASSWORD);
    await page.getByLabel("Password").waitFor({ state: "detached" }); // the merge has ended
    assert.equal(await banner(page).innerText(), "We couldn’t save Mostacciolo in your cart. Please try again later.");
    await openCart(page);
    await headline(page, "Meringa is ready to go home.");
    await page.context().close();
  });

  test("emptying the cart leads to the declined order that the header counts", async () => {
    const [{ page }] = await Promise.all([atTheTill("Struffolo"), addPet({ name: "Seada" })]);
    await pay(page, "Declined");
    await page.getByText(/^Reserved for you/).waitFor();
    await choose(page, "Seada");
    await openCart(page);
    await page.getByRole("button", { name: "Remove Seada from cart" }).click();
    await headline(page, /^Your (cart is empty|payment for)/);
    assert.match(page.url(), /screen=order/);
    await headline(page, "Your payment for Struffolo was declined.");
    await page.context().close();
  });

  test("a customer is told of a reservation that a second one ends, and of a pet that can't be added again", async () => {
    const [{ page, pet }] = await Promise.all([atTheTill("Maritozzo"), addPet({ name: "Sfogliatella" })]);
    const ended = banner(page).getByText("Your reservation for Maritozzo has ended. You weren’t charged.");
    await pay(page, "Declined");
    await page.getByText(/^Reserved for you/).waitFor();
    await choose(page, "Sfogliatella");
    await banner(page).getByText("Maritozzo is reserved for you").waitFor();
    await openCart(page);
    await pay(page, "Declined");
    await ended.waitFor();
    await sell(pet.id);
    await page.reload();
    await ended.waitFor();
    await banner(page).getByRole("link", { name: "View order" }).click();
    await page.getByRole("button", { name: "Add Maritozzo to cart again" }).click();
    await banner(page).getByText("Sorry, Maritozzo is no longer available.").waitFor();
    await page.context().close();
  });

  test("the checkout shows a decline for as long as it holds, and says why the fifth cancels the order", async () => {
    const { page } = await atTheTill("Pastiera"), why = page.getByText("This card has insufficient funds.");
    const decline = async () => {
      await Promise.all([page.waitForResponse("**/Checkout"), pay(page, "Insufficient funds")]);
      await page.getByRole("button", { name: "Pay €12.00" }).waitFor();
    };
    await decline();
    await page.setViewportSize({ width: 320, height: 700 });
    const [label, scheme] = await Promise.all(["Test card number", "Mastercard"].map((text) => page.getByText(text).evaluate((at) => at.getBoundingClientRect())));
    assert.ok(label.right <= scheme.left, "the card's scheme covers the label");
    await page.reload();
    await why.waitFor();
    await page.getByRole("link", { name: "Cart 1" }).waitFor();
    for (let i = 0; i < 4; i++) await decline();
    await page.getByText("We cancel an order after 5 declined payments.").waitFor();
    await page.getByRole("button", { name: "Add Pastiera to cart again" }).click();
    await headline(page, "Pastiera is ready to go home.");
    assert.deepEqual(await page.locator(".error:visible, .notice:visible").allInnerTexts(), []);
    assert.equal(await page.locator(":focus").innerText(), "Pastiera is ready to go home.");

    await decline();
    const other = await tab(page.context(), `?screen=order&id=${new URL(page.url()).searchParams.get("order")}`);
    await other.getByRole("button", { name: "Cancel order" }).click();
    await other.getByRole("button", { name: /^Confirm/ }).click();
    await headline(other, "Your order for Pastiera was cancelled.");
    await page.getByRole("button", { name: "Add Pastiera to cart again" }).click();
    await headline(page, "Pastiera is ready to go home.");
    assert.equal(await why.count(), 0);
    await page.context().close();
  });

  test("emptying the cart doesn't lead to an old receipt", async () => {
    const [{ page }] = await Promise.all([atTheTill("Zuppa"), addPet({ name: "Bonet" })]);
    await pay(page, "Accepted");
    await headline(page, "Zuppa is yours.");
    const other = await tab(page.context(), ""); // it hasn't shown the receipt
    await banner(other).getByText("Zuppa is yours.").waitFor();
    await choose(other, "Bonet");
    await openCart(other);
    await other.getByRole("button", { name: "Remove Bonet from cart" }).click();
    await other.getByRole("heading", { name: /^(Your cart is empty|Zuppa is yours)/ }).waitFor();
    assert.equal(new URL(other.url()).search, "?screen=checkout");
    assert.doesNotMatch(await banner(other).innerText(), /Sorry/, "a pet that was bought or removed isn't lost");
    await page.context().close();
  });

  test("the banner denies no charge while an order is being cancelled", async () => {
    const { page } = await atTheTill("Torrone");
    let state = "CANCELLING";
    await pay(page, "Accepted");
    await headline(page, "Torrone is yours.");
    await page.context().route("**/ListOrders", async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, body: (await response.text()).replace('"PAID"', `"${state}"`) });
    });
    await page.goto(`${SHOP}?species=dog`);
    await banner(page).getByText("We’re cancelling your order for Torrone. Any hold or charge on your card will be undone.").waitFor();
    state = "CANCELLED";
    await banner(page).getByText("Your order for Torrone was cancelled. You weren’t charged.").waitFor();
    await page.context().unrouteAll({ behavior: "ignoreErrors" });
    await page.context().close();
  });

  test("customers and staff follow a refund through an outage, without a reload", async () => {
    const { page, user, token } = await atTheTill("Panforte", HURRY), staff = await staffTab("");
    await pay(page, "Accepted");
    await headline(page, "Panforte is yours.");
    const { id } = (await call("ListOrders", {}, token)).orders[0];
    let state = "PAID", away = false;
    await staff.context().addInitScript(HURRY);
    await page.route("**/ListOrders", (route) => route.fulfill({ json: {} })); // as for an order that isn't among the newest
    for (const context of [page.context(), staff.context()]) {
      await context.route(/\/Cancel\w*Order$/, (route) => {
        state = "REFUNDING";
        return route.fulfill({ status: 504, json: { code: "deadline_exceeded" } });
      });
      await context.route(/\/(Get\w*Order|ListCustomerOrders)$/, async (route) => {
        if (away) return route.fulfill({ status: 504, json: { code: "deadline_exceeded" } });
        const response = await route.fetch();
        return route.fulfill({ response, body: (await response.text()).replace('"PAID"', `"${state}"`) });
      });
    }
    await staff.goto(`${SHOP}?screen=customer&name=${id}`);
    await staff.getByRole("button", { name: "Refund €12.00" }).waitFor();
    for (const one of [page, staff]) {
      await one.getByRole("button", { name: /refund/i }).click();
      await one.getByRole("button", { name: /^Confirm/ }).click();
      await one.getByText("Refund in progress").waitFor();
      assert.equal(await one.getByText("We couldn’t confirm").count(), 0);
    }
    const list = await tab(staff.context(), `?screen=customer&name=${user}`), link = list.getByRole("link", { name: "Panforte" });
    await list.getByText("Refund in progress").waitFor();
    await link.focus();

    away = true; // a poll that fails isn't the last
    await Promise.all([page, staff, list].map((one) => one.waitForResponse((response) => response.status() === 504)));
    [state, away] = ["REFUNDED", false];
    for (const one of [page, staff, list]) await one.getByText("Returned and refunded").waitFor();
    assert.equal(await link.and(list.locator(":focus")).count(), 1);
    for (const context of [page.context(), staff.context()]) {
      await context.unrouteAll({ behavior: "ignoreErrors" });
      await context.close();
    }
  });

  test("Delete passes a space in the card number", async () => {
    const { page } = await atTheTill("Bombolone"), number = page.getByLabel("Card number"), { keyboard } = page;
    await number.fill("4000123456789010");
    for (const key of ["Home", "ArrowRight", "ArrowRight", "ArrowRight", "Delete", "Delete", "Delete"]) await keyboard.press(key);
    assert.equal(await number.inputValue(), "4003 4567 8901 0");
    for (const key of ["ArrowRight", "Delete", "Delete", "7"]) await keyboard.press(key);
    assert.equal(await number.inputValue(), "4003 7678 9010");
    await page.context().close();
  });

  test("removing a pet from the cart leaves the focus on its neighbour", async () => {
    const { page, token } = await atTheTill("Zeppola");
    for (const name of ["Bignè", "Babà"]) await call("AddToCart", { petId: (await addPet({ name })).id }, token);
    await page.reload();
    await headline(page, "Three pets are ready to go home.");
    const buttons = page.getByRole("button", { name: /^Remove/ }), labels = await buttons.evaluateAll((all) => all.map((one) => one.ariaLabel));
    await buttons.nth(1).focus();
    for (const [title, label] of [["Two pets are ready", labels[2]], ["is ready to go home.", labels[0]], ["Your cart is empty.", "Your cart is empty."]]) {
      await page.keyboard.press("Enter");
      await headline(page, title ?? "");
      assert.equal(await page.evaluate(() => document.activeElement?.ariaLabel ?? document.activeElement?.textContent), label);
    }
    await page.context().close();
  });

  test("an older shop, which rejects petIds, still takes the payment", async () => {
    const { page } = await atTheTill("Pandoro");
    const json = { code: "invalid_argument", message: 'line 1, column 24: petstore.v1.CheckoutRequest: unknown field "petIds"' };
    await page.route("**/Checkout", (route) => ("petIds" in route.request().postDataJSON() ? route.fulfill({ status: 400, json }) : route.continue()));
    await pay(page, "Accepted");
    await headline(page, "Pandoro is yours.");
    await page.context().close();
  });

  test("a card is not sent again for other pets or after logout, and the banner reports a purchase without an order", async () => {
    const [{ page, token, pet }, twin] = await Promise.all([atTheTill("Amaretto", HURRY), addPet({ name: "Cantuccio" })]);
    const swapped = gate(), away = gate(), pets = page.getByRole("link", { name: "Pets", exact: true });
    const failed = (/** @type {string} */ name) => banner(page).getByText(`Your purchase of ${name} didn’t go through. You weren’t charged.`);
    // No Checkout is answered, so only a page that stops sending them finds the outcome.
    await page.route("**/Checkout", (route) => swapped.opened.then(() => route.abort()));
    await pay(page, "Accepted");
    await pets.click();
    await call("AddToCart", { petId: twin.id }, token); // at the same price
    await call("RemoveFromCart", { petId: pet.id }, token);
    swapped.open();
    await failed("Amaretto").waitFor();
    await banner(page).getByRole("button", { name: "Dismiss" }).click();
    await banner(page).locator("p").waitFor({ state: "detached" });

    await page.route("**/Checkout", (route) => away.opened.then(() => route.fulfill({ status: 400, json: { code: "failed_precondition" } })));
    await openCart(page);
    await pay(page, "Accepted");
    await pets.click();
    away.open();
    await failed("Cantuccio").waitFor();

    await page.route("**/Checkout", (route) => route.abort());
    await page.evaluate('import("./purchase.js").then(async ({ pay }) => { globalThis.end = await pay({ card: {} }, []); })');
    await page.getByRole("button", { name: /^Log out/ }).click();
    assert.equal(await page.evaluate("end.again().then((end) => end.refusal?.message)"), "the session is over");
    assert.equal(await banner(page).innerText(), "");
    await page.context().close();
  });

  test("registering names all faults at once, and a pet chosen while another tab logs in stays in the cart", async () => {
    await Promise.all([addPet({ name: "Biscotto" }), addPet({ name: "Gianduja" })]);
    const page = await visitor(), user = `anne.${process.pid}`, reading = gate(), read = gate();
    const full = { status: 429, json: { code: "resource_exhausted", message: "key-value store: RESOURCE_EXHAUSTED: there is no room for that" } };
    await choose(page, "Biscotto");
    const other = await tab(page.context(), "?text=Gianduja");
    await page.goto(`${SHOP}?screen=register&next=?screen=checkout`);
    await page.getByLabel("Name").fill(`Änne ${process.pid}`);
    await page.getByLabel("Password").fill("short");
    await page.getByRole("button", { name: "Register" }).click();
    await page.getByText(`A username can’t contain spaces. How about ${user}?`).waitFor();
    assert.deepEqual(await page.getByText(/^Use at least|^Use 3 to/).filter({ visible: true }).allInnerTexts(), ["Use at least 8 characters."]);
    await page.getByLabel("Name").fill(user);
    await page.getByLabel("Password").fill(PASSWORD);
    assert.equal(await page.locator(".error:visible").count(), 0);
    await page.route("**/Register", (route) => route.fulfill(full), { times: 1 });
    await page.getByRole("button", { name: "Register" }).click();
    await page.getByText("We can’t save that right now.").waitFor();

    await page.route("**/GetCart", async (route) => {
      reading.open();
      await read.opened;
      await route.continue();
    });
    await page.getByRole("button", { name: "Register" }).click();
    await reading.opened;
    await other.getByRole("button", { name: "Add Gianduja to cart" }).click();
    await page.getByRole("link", { name: "Cart 2" }).waitFor();
    read.open();
    await headline(page, "Two pets are ready to go home.");
    await page.context().close();
  });
});
