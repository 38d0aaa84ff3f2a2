// A new visitor's first purchase in the control panel, on a laptop and on a phone.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addPet, browser, brokenLabels, call, choose, gate, headline, HURRY, openCart, pay, register, tab } from "./browser.js";

/** @typedef {import("playwright-core").Locator} Locator */
/** @typedef {import("playwright-core").Page} Page */

const PANEL = new URL(process.env.PANEL ?? ""), SECRET = PANEL.hash.slice(1);

/** Assert that neither the window, a frame nor a scrolling box cuts off an element. @param {Locator} locator */
async function assertInSight(locator) {
  const ratio = await locator.evaluate((element) => new Promise((resolve) => {
    new IntersectionObserver(([entry]) => resolve(entry.intersectionRatio)).observe(element);
  }));
  assert.ok(ratio > .99, `${locator}: ${ratio} of it is in sight`);
}

/** Open a link with the middle button, which gives the new tab an empty sessionStorage. @param {Page} page @param {string} name */
async function openInNewTab(page, name) {
  const [opened] = await Promise.all([page.context().waitForEvent("page"), page.getByRole("link", { name }).click({ button: "middle" })]);
  await opened.bringToFront();
  return opened;
}

after(() => browser.close());

for (const [pet, width, height] of /** @type {const} */ ([["Tartufo", 1366, 700], ["Spumoni", 390, 780]])) {
  // Each test goes on where the one before has ended.
  describe(`a new visitor at ${width} × ${height}`, () => {
    /** @type {Page} */
    let page;
    /** @type {import("playwright-core").FrameLocator} */
    let shop;
    /** Return the rows of the calls' chart that have a text. @param {string | RegExp} hasText */
    const rows = (hasText) => page.locator(".falls tbody tr").filter({ hasText });

    before(async () => {
      await addPet({ id: pet.toLowerCase(), name: pet });
      const context = await browser.newContext({ viewport: { width, height }, reducedMotion: "reduce" });
      context.setDefaultTimeout(45000);
      context.on("weberror", (error) => assert.fail(error.error()));
      page = await context.newPage();
      await page.addInitScript(HURRY);
      await page.goto(PANEL.href);
      shop = page.frameLocator("iframe");
      await shop.locator(".card").first().waitFor();
    });
    after(() => page.context().close());

    test("the keyboard can skip to the panel", async () => {
      for (const key of ["Tab", "Enter", "Tab"]) await page.keyboard.press(key);
      assert.equal(await page.locator(".behind :focus").count(), 1);
      await page.evaluate(() => scrollTo(0, 0));
    });

    test("the cart's main button leads to registration", async () => {
      await choose(shop, pet);
      await openCart(shop);
      const main = shop.locator(".pay .main"), label = await main.innerText();
      await assertInSight(main);
      await register(shop);
      assert.equal(label, "Register to pay");
    });

    test("the test cards are in sight above a form that asks for no real card", async () => {
      const cards = shop.locator(".tests"), number = shop.getByLabel("Card number");
      for (const part of [cards, number, shop.getByRole("button", { name: /^Pay/ })]) await assertInSight(part);
      assert.ok(Number((await cards.boundingBox())?.y) < Number((await number.boundingBox())?.y));
      assert.equal(await shop.locator(".pay input:not([autocomplete=off])").count(), 0);
      assert.deepEqual(await brokenLabels(shop), []);
      await number.fill("4242424242424242");
      await shop.getByLabel("Expiry date").fill("12/30");
      await shop.getByRole("button", { name: /^Pay/ }).click();
      await assertInSight(shop.locator("#number-error", { hasText: "test card" }));
      await assertInSight(cards);
    });

    test("no line crosses a label while the payment is being confirmed", async () => {
      const looked = gate();
      await page.route("**/Checkout", (route) => looked.opened.then(() => route.continue()));
      await page.route("**/Checkout", (route) => route.abort(), { times: 1 });
      await pay(shop, "Accepted");
      await headline(shop, /^We’re confirming/);
      const broken = await brokenLabels(shop);
      looked.open();
      await headline(shop, /is yours\.$/);
      assert.deepEqual(broken, []);
    });

    test("the verdict and the calls of the purchase are in sight", async () => {
      await rows(/Checkout.*OK/).waitFor();
      await page.locator("#calls").getByText(/Also read: GetCart/).waitFor();
      assert.equal(await page.evaluate(() => scrollY), 0);
      await assertInSight(page.locator(".says", { hasText: `${pet} has been sold.` }));
      await assertInSight(page.locator("#calls h2"));
      await assertInSight(page.locator(".lines"));
      assert.ok(Number((await page.locator(".lines").boundingBox())?.height) > 100, "there is no room for five calls");
      assert.match(await page.locator("#steps .mono").innerText(), /^[0-9a-f]{32}$/);
    });

    test("each click replaces the calls, and the page's own polling doesn't count", async () => {
      await Promise.all([page.waitForResponse("**/ListOrders"), shop.getByRole("link", { name: "Pets", exact: true }).click()]);
      await shop.locator(".card").first().waitFor();
      await rows("ListPets").first().waitFor();
      await shop.getByRole("button", { name: "Filter and sort" }).click();
      await page.getByText("No calls for this click so far.").waitFor();
      await call("GetPet", { petId: pet.toLowerCase() }); // another client's call, logged after the poll
      await rows("GetPet").waitFor();
      await page.getByRole("button", { name: "‹ Earlier" }).click();
      assert.deepEqual(new Set(await rows(/^Shop/).locator("b").allInnerTexts()), new Set(["ListPets"]));
      await page.getByRole("button", { name: "‹ Earlier" }).click();
      await rows(/Checkout.*OK/).waitFor();
    });

    test("the panel's labels are whole, and it links to the explorer", async () => {
      assert.deepEqual(await brokenLabels(page), []);
      await assertInSight(page.getByRole("link", { name: "Explorer" }));
      const explorer = await openInNewTab(page, "Explorer");
      await headline(explorer, "Register");
      assert.deepEqual(await brokenLabels(explorer), []);
      await explorer.close();
    });

    test("a refusal below the Pay button is in sight", async () => {
      const { name } = await addPet({ name: `Little ${pet}` });
      await choose(shop, name);
      await openCart(shop);
      await page.route("**/Checkout", (route) => route.fulfill({ status: 400, json: { code: "failed_precondition" } }), { times: 1 });
      await pay(shop, "Accepted");
      await assertInSight(shop.locator("#pay-error", { hasText: "You weren’t charged." }));
    });

    test("the verdict is in sight after a kill and after the fix, and the members stay in one row", async () => {
      await page.getByRole("switch", { name: "Kill the leader" }).check();
      await assertInSight(page.locator(".says", { hasText: /is down, and kvd-\d is the leader/ }));
      const boxes = await page.locator(".store .picture").evaluate((row) => [...row.children].map((part) => part.getBoundingClientRect()));
      assert.ok(boxes.every((box, i) => !i || box.left >= boxes[i - 1].right - 1), "a member has wrapped");
      assert.deepEqual(await brokenLabels(page), []);
      await page.getByRole("button", { name: "Fix everything" }).click();
      await assertInSight(page.locator(".says", { hasText: "All is well." }));
    });

    test("the cluster's page opens in a new tab, and the secret goes only to the launcher", async () => {
      const context = page.context(), receivers = new Set();
      context.on("request", (request) => JSON.stringify(request.headers()).includes(SECRET) && receivers.add(new URL(request.url()).origin));
      const cluster = await openInNewTab(page, "Watch the Raft cluster");
      await cluster.getByRole("button", { name: /^kvd-\d term \d+, leader$/ }).waitFor();
      for (const narrowed of [width, 320]) { // as with larger fonts
        await cluster.setViewportSize({ width: narrowed, height });
        assert.deepEqual(await brokenLabels(cluster), [], `${narrowed} px`);
      }
      assert.equal(await cluster.getByRole("link", { name: "Control panel" }).getAttribute("href"), PANEL.href);
      assert.deepEqual([...receivers], [PANEL.origin]);
      assert.ok(!cluster.url().includes(SECRET), "the secret stays in the address bar");
      assert.ok(!JSON.stringify(await context.storageState()).includes(SECRET), "the secret is in a cookie or in localStorage");
    });
  });
}

test("without the secret, the cluster's page says where to get it, and accepts a pasted address", async () => {
  const page = await browser.newPage(), address = new URL("/cluster/", PANEL).href, member = page.getByRole("button", { name: /^kvd-1 term/ });
  page.setDefaultTimeout(45000);
  await page.goto(address);
  await headline(page, "This address lacks the secret.");
  await page.evaluate((hash) => location.assign(hash), PANEL.hash);
  await member.waitFor();
  await page.getByRole("link", { name: "Skip to content" }).press("Enter"); // its anchor must not replace the secret
  await page.reload();
  await member.waitFor();
  await page.close();
});

test("outside the panel, the shop asks for no traces; after an expired session, the main button logs in", async () => {
  const { id } = await addPet({ name: "Zuccotto" }), context = await browser.newContext(), expired = gate();
  // Let another call end the session while GetPet is on its way with the old token.
  await context.route("**/GetPet", (route) => expired.opened.then(() => route.continue()));
  const page = await tab(context, `?screen=pet&id=${id}`, { user: "ann", token: "expired", staff: false });
  await page.getByRole("link", { name: "Log in" }).waitFor();
  expired.open();
  await page.getByRole("button", { name: "Add to cart" }).click();
  const [request] = await Promise.all([page.waitForRequest("**/GetPet"), openCart(page)]);
  assert.equal(request.headers().traceparent, undefined);
  assert.equal(await page.locator(".pay .main").innerText(), "Log in to pay");
  await page.context().close();
});
