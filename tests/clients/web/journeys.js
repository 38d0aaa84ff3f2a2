// Journeys through the shop, and what its pages promise to browsers.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { addPet, browser, call, check, choose, enterStaff, fits, gate, headline, HURRY, openCart, pay, register, sell, SHOP, staffTab, visitor } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

after(() => browser.close());

/** A picture as photos come, tall or wide. @param {Page} page @param {number} width @param {number} height */
const photo = async (page, width, height) => Buffer.from(await page.evaluate(([width, height]) => {
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  canvas.getContext("2d")?.fillRect(0, 0, 20, 20);
  return canvas.toDataURL("image/jpeg").replace(/^.*,/, "");
}, [width, height]), "base64");

// Side by side: they wait more than they work.
describe("the shop", { concurrency: 3 }, () => {
  test("a visitor chooses, reloads, registers, buys, and gives back; all tabs have one cart and one login", async () => {
    await addPet({ name: "Marzipan" });
    await addPet({ name: "Nougatine" });
    const page = await visitor(), name = `tabs-${process.pid}`, paying = page.getByRole("button", { name: /^Pay/ });
    await choose(page, "Marzipan");
    await page.reload();
    await openCart(page);
    await headline(page, "Marzipan is ready to go home.");
    await register(page, name);
    await paying.waitFor();
    const other = await page.context().newPage();
    await other.goto(`${SHOP}?screen=orders`);
    await headline(other, "You have no orders yet.");
    await choose(other, "Nougatine");
    await headline(page, "Two pets are ready to go home.");
    await page.getByRole("button", { name: "Remove Nougatine from cart" }).click();
    await other.getByRole("link", { name: "Cart 1" }).waitFor();
    await other.getByRole("button", { name: "Add Nougatine to cart" }).waitFor();
    await headline(page, "Marzipan is ready to go home.");
    await pay(page, "Accepted");
    await headline(page, "Marzipan is yours.");
    assert.match(await page.getByRole("region", { name: "Receipt" }).innerText(), /€12\.00[^]*ending in 1111/);
    await page.getByRole("link", { name: "Your orders" }).click();
    await page.getByRole("link", { name: "Marzipan" }).click();
    await page.getByRole("button", { name: "Return and refund" }).click();
    await page.getByRole("button", { name: /^Confirm/ }).click();
    await headline(page, "You’ve returned Marzipan.");
    await other.getByRole("button", { name: `Log out ${name}` }).click();
    await page.getByText("You’ve been logged out.").waitFor();
    await page.reload();
    await page.getByRole("link", { name: "Log in" }).waitFor();
    await page.context().close();
  });

  test("staff are offered no change of their password", async () => {
    const page = await staffTab("?screen=orders");
    await page.getByRole("heading", { level: 1, name: /orders/ }).waitFor();
    assert.equal(await page.getByRole("link", { name: "Change your password" }).count(), 0);
    await page.goto(`${SHOP}?screen=password`);
    await headline(page, "Page not found");
    await page.context().close();
  });

  test("a customer changes the password, and only the new one opens the shop", async () => {
    const page = await visitor();
    await page.getByRole("link", { name: "Log in" }).click();
    await register(page, "Patty");
    await page.getByRole("link", { name: "Your orders" }).click();
    await page.getByRole("link", { name: "Change your password" }).click();
    await page.getByLabel("Current password").fill("not this one");
    await page.getByLabel("New password").fill("staple of horses");
    await page.getByRole("button", { name: "Change password" }).click();
    await page.getByText("Incorrect password.").waitFor();
    await page.getByLabel("Current password").fill("correct horse battery");
    await page.getByRole("button", { name: "Change password" }).click();
    await page.getByText("Your password has been changed.").waitFor();
    await page.getByRole("button", { name: /^Log out/ }).click();
    await page.getByRole("link", { name: "Log in" }).click();
    await page.getByLabel("Name").fill("patty");
    await page.getByLabel("Password").fill("a guess");
    await page.route("**/Login", (route) => route.fulfill({ status: 429, json: { code: "resource_exhausted", message: "many passwords were wrong" } }));
    await page.getByRole("button", { name: "Log in" }).click();
    await page.getByText("Too many attempts.").waitFor();
    await page.unroute("**/Login");
    for (const password of ["correct horse battery", "staple of horses"]) {
      await page.getByLabel("Password").fill(password);
      await page.getByRole("button", { name: "Log in" }).click();
      if (password.startsWith("correct")) await page.getByText(/Incorrect username or password/).waitFor();
    }
    await page.getByRole("button", { name: "Log out patty" }).waitFor();
    await page.context().close();
  });

  test("a refused card is explained beside its field, another one pays, and an order that was kept too long is told", async () => {
    await addPet({ name: "Nougat" });
    const page = await visitor(), number = page.getByLabel("Card number"), expiry = page.getByLabel("Expiry date");
    await page.evaluate(HURRY);
    await choose(page, "Nougat");
    await openCart(page);
    await register(page);
    await number.pressSequentially("4111111111111112");
    assert.equal(await number.inputValue(), "4111 1111 1111 1112");
    await expiry.pressSequentially("12/30");
    assert.equal(await expiry.inputValue(), "12 / 30");
    await page.getByRole("button", { name: /^Pay/ }).click();
    await page.getByText("This card number isn’t valid.").waitFor();
    await pay(page, "Declined");
    await page.locator("#number-error").filter({ hasText: /declined/ }).waitFor();
    assert.equal(await number.getAttribute("aria-invalid"), "true");
    await page.getByText(/^Reserved for you \([123]\d:\d\d left\)\.$/).waitFor();
    // The shop gives it up, as it does when that time is over.
    const orderId = new URL(page.url()).searchParams.get("order");
    await call("CancelOrder", { orderId }, await page.evaluate(() => JSON.parse(sessionStorage.getItem("pet-shop-session") ?? "").token));
    await headline(page, "Your reservation for Nougat has ended.");
    await page.getByRole("button", { name: "Add Nougat to cart again" }).click();
    await headline(page, "Nougat is ready to go home.");
    await pay(page, "Insufficient funds");
    await page.locator("#number-error").filter({ hasText: /insufficient funds/ }).waitFor();
    await pay(page, "Accepted");
    await headline(page, "Nougat is yours.");
    assert.match(await page.getByRole("region", { name: "Receipt" }).innerText(), /Cards tried\s+2/);
    await page.context().close();
  });

  test("the card form takes the digits of any keyboard, also from an input method", async () => {
    await addPet({ name: "Mochi" });
    const page = await visitor(), number = page.getByLabel("Card number"), expiry = page.getByLabel("Expiry date");
    const keyboard = await page.context().newCDPSession(page);
    await choose(page, "Mochi");
    await openCart(page);
    await register(page);
    // The zeros of ASCII, and of full-width, Arabic, Persian and Devanagari digits.
    for (const zero of [0x30, 0xff10, 0x660, 0x6f0, 0x966]) {
      for (const composes of [false, true]) {
        for (const { field, digits, shown } of [{ field: number, digits: "4012888888881881", shown: "4012 8888 8888 1881" },
          { field: expiry, digits: "1239", shown: "12 / 39" }, { field: expiry, digits: "12\u30fb39", shown: "12 / 39" }]) {
          const text = digits.replace(/\d/g, (digit) => String.fromCodePoint(zero + Number(digit)));
          await field.clear();
          for (let n = 1; n <= (composes ? text.length : 0); n++) {
            await keyboard.send("Input.imeSetComposition", { text: text.slice(0, n), selectionStart: n, selectionEnd: n });
          }
          await keyboard.send("Input.insertText", { text });
          assert.equal(await field.inputValue(), shown, `${text}, composed: ${composes}`);
        }
      }
    }
    await page.context().close();
  });

  test("of two browsers that want the same pet one gets it, and the other is told", async () => {
    await addPet({ name: "Truffle" });
    await addPet({ name: "Trifle" });
    const [first, second] = await Promise.all([visitor(), visitor()]);
    await choose(second, "Trifle");
    for (const page of [first, second]) {
      await choose(page, "Truffle");
      await openCart(page);
      await register(page);
      await page.getByLabel("Card number").waitFor();
    }
    await pay(first, "Accepted");
    await headline(first, "Truffle is yours.");
    await pay(second, "Accepted");
    await second.getByRole("alert").filter({ hasText: "Sorry, Truffle is no longer available." }).waitFor();
    await headline(second, "Trifle is ready to go home.");
    await second.getByRole("button", { name: /^Pay/ }).click(); // the card is still there
    await headline(second, "Trifle is yours.");
    await Promise.all([first.context().close(), second.context().close()]);
  });

  test("an answer that is lost is found out, and charged once", async () => {
    await addPet({ name: "Praline" });
    const page = await visitor();
    await choose(page, "Praline");
    await openCart(page);
    await register(page);
    const told = gate(), keys = /** @type {string[]} */ ([]);
    await page.evaluate(HURRY);
    await page.route("**/Checkout", async (route) => {
      if (keys.push(route.request().postDataJSON().idempotencyKey) > 1) return told.opened.then(() => route.continue());
      await route.fetch(); // the shop has sold the pet, and nobody hears of it
      return route.abort();
    });
    await pay(page, "Accepted");
    await headline(page, /^We’re confirming your payment/);
    told.open();
    await headline(page, "Payment confirmed. Praline is yours.");
    assert.ok(keys.length > 1 && keys[0]);
    assert.deepEqual(new Set(keys), new Set([keys[0]]));
    await page.getByRole("link", { name: "View receipt" }).click();
    await headline(page, "Praline is yours.");
    await page.getByRole("link", { name: "Your orders" }).click();
    await page.locator(".order").first().waitFor();
    assert.equal(await page.locator(".order").count(), 1);
    await page.context().close();
  });

  test("a shop that does not answer says so where the pets would be, and mends itself", async () => {
    const page = await visitor(), waits = page.locator("main[aria-busy=true]"), box = page.getByText("We can’t reach the shop.");
    let refused = 0;
    await page.route("**/ListPets", (route) => (refused++ ? route.continue()
      : route.fulfill({ status: 429, json: { code: "resource_exhausted", message: "busy" } })));
    await page.getByRole("radio", { name: "Goldfish" }).check();
    await page.getByRole("link", { name: "Achilles" }).waitFor({ state: "detached" });
    await page.getByRole("link", { name: "Neptune" }).waitFor();
    assert.ok(refused > 1);
    await page.unroute("**/ListPets");
    const failure = gate();
    await page.addInitScript(HURRY);
    await page.route("**/ListPets", (route) => failure.opened.then(() => route.abort()));
    // With a session that the shop has forgotten, which keeps nobody from looking around.
    await page.evaluate(() => sessionStorage.setItem("pet-shop-session", JSON.stringify({ token: "x", user: "ann", staff: false })));
    await page.reload();
    await page.locator(".soon").first().waitFor();
    await waits.waitFor();
    await page.getByText("This is taking longer than usual…").waitFor();
    failure.open();
    await box.waitFor();
    await page.getByRole("button", { name: "Try again" }).waitFor();
    await page.unroute("**/ListPets");
    await page.getByRole("link", { name: "Neptune" }).waitFor();
    await page.getByRole("link", { name: "Log in" }).waitFor();
    await page.route("**/GetPet", (route) => route.abort());
    await page.getByRole("link", { name: "Neptune" }).click();
    await headline(page, "We can’t reach the shop.");
    await page.unroute("**/GetPet");
    await headline(page, "Neptune");
    await page.context().close();
  });

  test("who looks for a species finds it, and finds the window again as it was", async () => {
    const page = await visitor(), cards = page.locator(".card"), last = page.getByRole("link", { name: "Newt 99" });
    const newts = await Promise.all(Array.from({ length: 40 }, (_, i) => addPet({ species: "newt", name: `Newt ${i + 60}` })));
    await sell(newts[0].id);
    await page.getByLabel("Search").fill("catz");
    await page.getByRole("link", { name: /^Cats \(\d+\)$/ }).click();
    await page.getByRole("link", { name: "Miso" }).waitFor();
    await page.getByLabel("Search").fill("newt"); // among cats
    await page.getByText("No results for “newt”").waitFor();
    await page.goto(`${SHOP}?species=yak&min=1,000,000`); // a million, without a question
    await page.getByText("No results for “yak”").waitFor();
    await page.goto(`${SHOP}?species=newt`);
    await page.getByRole("link", { name: "Newt 90" }).waitFor();
    assert.equal(await page.locator(".card .note").count(), 0); // who is sold comes last
    await page.getByRole("button", { name: "More pets" }).click();
    await last.click();
    await headline(page, "Newt 99");
    await page.goBack();
    await last.waitFor();
    assert.equal(await cards.count(), 40);
    assert.match(await cards.last().innerText(), /^Newt 60/);
    assert.ok(await last.evaluate((one) => one.getBoundingClientRect().top < innerHeight), "the place in the window is lost");
    await page.context().close();
  });

  test("a search shows the pets on sale without reading every sold one", async () => {
    const page = await visitor();
    let calls = 0;
    await addPet({ name: "Bellatrix" });
    await page.route("**/ListPets", (route) => { // sold pets without end, none of which matches
      const { withUnavailable, text } = route.request().postDataJSON();
      return withUnavailable && text ? route.fulfill({ json: { nextPageToken: `page-${++calls}` } }) : route.continue();
    });
    await page.getByLabel("Search").fill("bellatrix");
    await page.getByText("First 1 pet").waitFor({ state: "attached" });
    await page.getByRole("link", { name: "Bellatrix" }).waitFor();
    assert.equal(calls, 3);
    await page.getByLabel("Search").fill("nobody at all");
    await page.getByRole("button", { name: "Search more sold pets" }).waitFor();
    assert.equal(calls, 6);
    await page.context().close();
  });

  test("staff takes in a pet with its photo, changes it, sells it, gives the money back, and takes it out", async () => {
    const staff = await visitor(), price = staff.getByLabel("Price"), customer = `toffee-${process.pid}`;
    await enterStaff(staff);
    await staff.getByRole("link", { name: "Add a pet" }).click();
    await staff.getByRole("button", { name: "Add pet" }).click();
    await staff.getByText("Enter a name.").waitFor();
    await staff.getByLabel("Name").fill("Toffee");
    await staff.getByLabel("Species").fill("yak");
    await staff.getByLabel("Description").fill("Two lines,\nand one pet.");
    await price.fill("1,000");
    await staff.getByRole("button", { name: "Add pet" }).click();
    await staff.getByText("Did you mean 1000?").waitFor();
    await price.fill("€1,900,5");
    await price.fill("900,5");
    await staff.getByText("€900.50").waitFor();
    await staff.getByLabel("Choose a photo").setInputFiles({ name: "x.png", mimeType: "image/png", buffer: Buffer.from("no picture") });
    await staff.getByText("This file isn’t a supported image").waitFor();
    await staff.getByLabel("Choose a photo").setInputFiles({ name: "photo", mimeType: "image/jpeg", buffer: await photo(staff, 1800, 2400) });
    await staff.locator("canvas").waitFor();
    await staff.route("**/AddPet", (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await staff.getByRole("button", { name: "Add pet" }).click();
    await staff.getByText("this won’t create a duplicate.").waitFor();
    await staff.getByRole("button", { name: "Add pet" }).click();
    await staff.getByRole("link", { name: "Toffee" }).click();
    /** @param {Page} page */
    const width = async (page) => {
      await headline(page, "Toffee");
      return page.locator(".one img").evaluate(async (image) => {
        if (!(image instanceof HTMLImageElement)) return 0;
        await image.decode();
        return image.naturalWidth;
      });
    };
    assert.equal(await width(staff), 900);
    const page = await visitor();
    await page.goto(staff.url());
    assert.equal(await width(page), 900);
    await staff.getByRole("link", { name: "Edit" }).click();
    await price.fill("12");
    await staff.getByRole("button", { name: "Use the drawing" }).click();
    await staff.getByRole("button", { name: "Save" }).click();
    await staff.getByText("€12.00").waitFor();
    assert.equal(await width(staff), 200);

    await page.getByRole("button", { name: "Add to cart" }).click();
    await page.getByRole("link", { name: "Go to cart" }).click();
    await register(page, customer);
    await pay(page, "Accepted");
    await headline(page, "Toffee is yours.");
    const search = staff.getByLabel("Username or order number");
    await staff.getByRole("link", { name: "Customers" }).click();
    await staff.getByText(`${customer}, `).waitFor(); // the newest of all are there
    await search.fill(`${customer}x`);
    await staff.getByRole("button", { name: "Search" }).click();
    await staff.getByText("No customer found.").waitFor();
    await search.fill(` ${customer.toUpperCase()}`);
    await staff.getByRole("button", { name: "Search" }).click();
    await staff.route("**/GetCustomerOrder", async (route) => { // the payment service has given some back
      const response = await route.fetch(), { order } = await response.json();
      await route.fulfill({ response, json: { order: { ...order, refunded: { minor: "200", currency: "EUR" } } } });
    });
    await staff.getByRole("link", { name: "Toffee" }).click();
    await headline(staff, `${customer} ordered Toffee.`);
    await staff.getByText("€2.00").waitFor();
    await staff.getByRole("button", { name: "Refund €10.00" }).click();
    await staff.getByRole("button", { name: `Confirm: refund €10.00 to ${customer}` }).click();
    await staff.getByText("Returned and refunded.").waitFor();
    await page.reload();
    await headline(page, "You’ve returned Toffee.");
    await choose(staff, "Toffee");
    await staff.getByRole("link", { name: "Toffee" }).click();
    await staff.getByRole("link", { name: "Edit" }).click();
    await staff.getByRole("button", { name: "Remove pet" }).click();
    await staff.getByRole("button", { name: /^Confirm/ }).click();
    await staff.getByText("Toffee has been removed.").waitFor();
    await Promise.all([page.context().close(), staff.context().close()]);
  });

  test("the keyboard is enough", async () => {
    await addPet({ name: "Fudge", species: "gecko" });
    const page = await visitor(), { keyboard } = page;
    /** Go on with Tab until something has that name. @param {RegExp} name */
    const reach = async (name) => {
      for (let i = 0; i < 60; i++) {
        await keyboard.press("Tab");
        const found = await page.evaluate(() => {
          const at = document.activeElement;
          return at?.getAttribute("aria-label") ?? (at instanceof HTMLInputElement ? at.labels?.[0] : at)?.textContent ?? "";
        });
        if (name.test(found.trim())) return;
      }
      assert.fail(`Tab does not lead to ${name}`);
    };
    await reach(/^Skip to content/);
    await keyboard.press("Enter");
    await reach(/^Search/);
    await keyboard.type("Fudge");
    await page.getByRole("button", { name: "Add Fudge to cart" }).waitFor();
    await reach(/^Add Fudge to cart/);
    await keyboard.press("Space");
    await page.getByRole("link", { name: "Cart 1" }).waitFor();
    await keyboard.press("Home");
    await page.getByRole("link", { name: "Cart 1" }).focus();
    await keyboard.press("Enter");
    await headline(page, "Fudge is ready to go home.");
    await reach(/^Register/);
    await keyboard.press("Enter");
    await headline(page, "Create an account");
    await reach(/^Username/);
    await keyboard.type(`keys-${process.pid}`);
    await reach(/^Password/);
    await keyboard.type("correct horse battery");
    await keyboard.press("Enter");
    await page.getByLabel("Card number").waitFor();
    await reach(/^Accepted/);
    await keyboard.press("Enter"); // which leads on to "Pay"
    await keyboard.press("Enter");
    await headline(page, "Fudge is yours.");
    await page.context().close();
  });

  test("whatever people write and photograph is text, and fits all screens, by day and by night, for everybody", async () => {
    const price = { minor: "999999999999", currency: "EUR" }, markup = "<img src=x onerror=alert(1)>";
    const worst = [
      { name: markup, description: "</p><script>alert(2)</script>&amp;", species: "constructor" },
      { name: "W".repeat(80), description: "w".repeat(1000), species: "w".repeat(40), price },
      { name: "محمد عبد الرحمن الطويل جدا ".repeat(3).trim(), description: "ينام على لوحة المفاتيح. ".repeat(40).trim(), species: "قطة", price },
      { name: "Re\u202ex", description: "חתול".repeat(200) }, // which turns all that follows
    ];
    const page = await visitor(), customer = `${"w".repeat(20)}${process.pid}`, id = `worst-${process.pid}-`;
    page.on("dialog", () => assert.fail("a script of a pet's name has run"));
    const { token } = await call("Login", { user: "sam", password: process.env.STAFF_PASSWORD });
    for (const [i, pet] of worst.entries()) {
      await addPet({ id: id + i, ...pet });
      await call("SetPicture", { petId: id + i, data: (await photo(page, i % 2 ? 900 : 1600, i % 2 ? 1600 : 100)).toString("base64") }, token);
    }
    await page.goto(`${SHOP}?sort=NEWEST&min=1`);
    await page.getByRole("link", { name: markup }).waitFor();
    await fits(page, "catalogue");
    await check(page, "catalogue");
    for (const i of worst.keys()) {
      await page.goto(`${SHOP}?screen=pet&id=${id}${i}`);
      await page.getByRole("button", { name: "Add to cart" }).click();
      await fits(page, `pet ${i}`);
    }
    await page.goto(`${SHOP}?screen=pet&id=${id}3`);
    await headline(page, "Rex");
    await page.goto(`${SHOP}?screen=pet&id=${id}0`);
    await headline(page, markup);
    assert.equal(await page.locator(".words").textContent(), worst[0]?.description);
    await check(page, "pet");
    await page.goto(`${SHOP}?screen=pet&id=cat-miso`);
    for (const [width, height] of /** @type {const} */ ([[820, 1180], [640, 450], [360, 740]])) { // a tablet, a desk at 200 %, a phone
      await page.setViewportSize({ width, height });
      const bottom = await page.getByRole("button", { name: "Add to cart" }).evaluate((button) => button.getBoundingClientRect().bottom);
      assert.ok(bottom <= height, `${width}×${height}: the button to buy ends at ${bottom}`);
    }
    await openCart(page);
    await register(page, customer);
    await page.getByLabel("Card number").fill("12");
    await page.getByRole("button", { name: /^Pay/ }).click();
    assert.equal(await page.locator("main img[onerror], main script").count(), 0);
    await fits(page, "checkout");
    await check(page, "checkout");
    await pay(page, "Insufficient funds");
    await page.getByText(/^Reserved for you/).waitFor();
    await page.getByRole("link", { name: "Your orders" }).click();
    await page.getByRole("link", { name: markup }).waitFor();
    await page.getByRole("link", { name: "Pay now" }).waitFor();
    await fits(page, "orders");
    await page.getByRole("link", { name: markup }).click();
    await headline(page, /was declined\.$/);
    await fits(page, "order");
    await check(page, "order");
    await page.getByRole("button", { name: /^Log out/ }).click();
    await enterStaff(page);
    await page.goto(`${SHOP}?screen=staff`);
    await headline(page, "Add a pet");
    await fits(page, "taking in a pet");
    await check(page, "taking in a pet");
    await page.goto(`${SHOP}?screen=customer&name=${customer}`);
    await page.getByRole("link", { name: markup }).waitFor();
    await check(page, "orders of a customer");
    await page.getByRole("link", { name: markup }).click();
    await headline(page, /ordered/);
    await fits(page, "an order of a customer");
    await page.getByRole("button", { name: "Cancel order" }).click();
    await page.getByRole("button", { name: /^Confirm/ }).click();
    await page.getByText("Cancelled, not charged.").waitFor();
    await page.context().close();
  });

  test("amounts are what petctl makes of them, whatever browsers think of a currency", async () => {
    const page = await visitor();
    const found = await page.evaluate(async () => {
      const { amount, minorOf } = await import(new URL("page.js", location.href).href);
      return ["HUF", "JPY", "IQD"].map((currency) => [amount({ minor: "24000", currency }).replace(/\s/g, " "), minorOf("240", currency)]);
    });
    assert.deepEqual(found, [["HUF 240.00", 24000], ["¥24,000", 240], ["IQD 24.000", 240000]]);
    await page.context().close();
  });

  test("pictures are typed, can do nothing, and are not sent twice", async () => {
    const { id } = await addPet({ name: "Fondant" }), place = new URL(`pictures/${id}`, SHOP), response = await fetch(place);
    assert.equal(response.headers.get("content-type"), "image/svg+xml");
    assert.equal(response.headers.get("x-content-type-options"), "nosniff");
    assert.equal(response.headers.get("content-security-policy"), "default-src 'none'; sandbox");
    assert.equal((await fetch(place, { headers: { "if-none-match": response.headers.get("etag") ?? "" } })).status, 304);
    assert.equal(await (await fetch(new URL(`pictures/drawn/cat/${id}`, SHOP))).text(), await response.text());
    assert.equal((await fetch(new URL("pictures/nobody", SHOP))).status, 404);
    assert.equal((await fetch(new URL("pictures/%ff", SHOP))).status, 404);
    assert.equal((await fetch(new URL("pictures/gone/cat", SHOP))).status, 404);
  });

  test("pages are small, typed, packed, and not sent twice", async () => {
    const response = await fetch(SHOP), html = await response.text();
    const { headers } = response, etag = headers.get("etag") ?? "";
    assert.match(headers.get("content-security-policy") ?? "", /^default-src 'self'/);
    assert.equal(headers.get("x-content-type-options"), "nosniff");
    assert.equal(headers.get("content-type"), "text/html; charset=utf-8");
    assert.equal(headers.get("content-encoding"), "gzip");
    assert.equal(await (await fetch(SHOP, { headers: { "accept-encoding": "identity" } })).text(), html);
    assert.equal((await fetch(SHOP, { headers: { "if-none-match": etag } })).status, 304);
    assert.equal((await fetch(new URL("nothing.js", SHOP))).status, 404);
    assert.equal((await fetch(SHOP.replace(/\/$/, ""))).url, SHOP);
    assert.equal((await fetch(new URL("/healthz", SHOP))).status, 200);

    // The pets are called for after one more round trip: the modules are joined into one file.
    const page = await (await browser.newContext()).newPage(), asked = /** @type {import("playwright-core").Request[]} */ ([]);
    page.setDefaultTimeout(45000);
    page.on("request", (request) => asked.push(request));
    await page.goto(SHOP);
    await page.locator(".card").first().waitFor();
    const before = asked.slice(0, asked.findIndex((request) => request.url().endsWith("/ListPets"))).filter((request) => /\.(js|css)$/.test(request.url()));
    const named = [...html.matchAll(/(?:href|src)="(\w+\.(?:js|css))"/g)].map(([, name]) => new URL(String(name), SHOP).href);
    assert.deepEqual(new Set(before.map((request) => request.url())), new Set(named));
    assert.ok(before.length <= 2, `${before.length} files`);
    const sizes = await Promise.all(before.map(async (request) => (await request.sizes()).responseBodySize));
    const bytes = sizes.reduce((all, size) => all + size, 0);
    assert.ok(bytes > 20000 && bytes < 45000, `${bytes} bytes`);
    await page.context().close();
    await call("ListPets", {});
  });
});

// The gate walks through each kind of page, and leaves the longer journeys to the wide tier.
const inGate = ["explorer", "purchases", "edits", "cluster"];
for (const name of ["explorer", "purchases", "edits", "stock", "days", "newcomer", "broken", "cluster", "proxy", "ui"]) {
  if (process.env.WIDE || inGate.includes(name)) await import(`./${name}.js`);
}
