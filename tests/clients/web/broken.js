// Journeys through the control panel: breaking the shop while a customer uses it.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { listen } from "../pages/connect.js";
import { onSystem, Purchases } from "../pages/run/story.js";
import { addPet, browser, check, choose, headline, openCart, pay, register, shell } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const PANEL = process.env.PANEL ?? "", byActors = process.env.MODEL === "actors";

/** The panel, and the shop that stands beside it in a frame. */
async function counter() {
  const page = await (await browser.newContext({ viewport: { width: 1280, height: 720 } })).newPage();
  page.setDefaultTimeout(45000);
  page.on("pageerror", (error) => assert.fail(error));
  await page.goto(PANEL);
  const shop = page.frameLocator("iframe");
  await shop.locator(".card").first().waitFor();
  return { page, shop };
}

/** @param {Page} page @param {string} name @param {boolean} on */
async function flip(page, name, on) {
  const done = page.waitForResponse((response) => response.url().endsWith("/SetFault"));
  await page.getByRole("switch", { name }).setChecked(on);
  await done;
}

/** Wait for what the panel says. @param {Page} page @param {string | RegExp} text */
const said = (page, text) => page.locator(".says").filter({ hasText: text }).waitFor();

/** What the last order has changed: account and amount. @param {Page} page */
const changes = (page) => page.locator(".books tbody tr")
  .evaluateAll((rows) => rows.map((row) => [row.children[0]?.textContent, row.children[2]?.textContent]).filter(([, change]) => change !== "0.00"));

after(() => browser.close());

// One after the other: there is one shop to break.
describe("the control panel", () => {
  test("an answer of payment is lost, the card is charged once, and the books add up", async () => {
    await addPet({ name: "Sorbet" });
    const { page, shop } = await counter();
    assert.ok(!page.url().includes("#"), "the secret stays in the address bar");
    await choose(shop, "Sorbet");
    await openCart(shop);
    await register(shop);
    await flip(page, "Lose the payment reply", true);
    await pay(shop, "Accepted");
    await headline(shop, "Sorbet is yours.");
    await said(page, "A reply was lost, but the card was charged only once.");
    const codes = await page.locator(".falls tr").filter({ hasText: /Charge|Authorize/ }).locator(".code").allInnerTexts();
    assert.deepEqual([codes[0], codes.at(-1)], ["no reply", "OK"]);
    await page.locator(".books").getByText("+12.00").waitFor();
    assert.deepEqual(await changes(page), [["Card …1111", "−12.00"], ["The pet shop", "+12.00"]]);
    await page.getByText("Balanced").waitFor();
    const end = await page.locator(".steps").evaluate((steps) => steps.getBoundingClientRect().bottom);
    assert.ok(end <= 720, `a projector shows the order's steps down to ${end} px`);
    await page.setViewportSize({ width: 1366, height: 650 }); // a 1366×768 laptop, less the browser's bars
    const booksEnd = await page.locator(".books").evaluate((books) => books.getBoundingClientRect().bottom);
    assert.ok(booksEnd <= 650, `the books end at ${booksEnd} px`);

    // A reload keeps the figures, and describes the present instead of the last purchase.
    await page.reload();
    await page.locator(".falls tr").filter({ hasText: /Checkout.*OK/ }).waitFor();
    assert.deepEqual(await changes(page), [["Card …1111", "−12.00"], ["The pet shop", "+12.00"]]);
    assert.equal(await page.locator(".says b").innerText(), "The next payment reply will be lost.");
    await flip(page, "Lose the payment reply", false);
    await check(page, "panel");
    await page.context().close();
  });

  test("payment dies in the middle of a purchase, and the customer learns the truth; the leader dies before the next one, and the shop goes on", async () => {
    await addPet({ name: "Parfait" });
    await addPet({ name: "Cassata" });
    const { page, shop } = await counter();
    await choose(shop, "Parfait");
    await openCart(shop);
    await register(shop);
    await flip(page, "Slow payment", true);
    await pay(shop, "Accepted");
    await page.locator(".books").getByText("+12.00").waitFor(); // and nobody has told the shop
    await flip(page, "Kill payment", true);
    await flip(page, "Slow payment", false);
    // The end of the checkout may replace the first sentence at any moment.
    await said(page, /The payment service is down\.|The customer got no reply\.|Parfait has been sold\./);
    await page.locator(".box").filter({ hasText: "down" }).waitFor();
    await flip(page, "Kill payment", false);
    await headline(shop, /Parfait is yours\.$/);
    await page.locator(".steps .now").getByText("Paid").waitFor();
    await page.locator(".books").getByText("+12.00").waitFor();
    await flip(page, "Kill the leader", true);
    const dead = (await page.locator(".box").filter({ hasText: "down" }).innerText()).slice(0, 5);
    await said(page, `${dead} is down`);
    await choose(shop, "Cassata");
    await openCart(shop);
    await pay(shop, "Accepted");
    await headline(shop, "Cassata is yours.");
    await flip(page, "Kill the leader", false);
    await said(page, "All is well.");
    await page.context().close();
  });

  test("payment can't be reached: the order waits for it, and the customer does nothing", { skip: !byActors }, async () => {
    await addPet({ name: "Granita" });
    const { page, shop } = await counter();
    await choose(shop, "Granita");
    await openCart(shop);
    await register(shop);
    await flip(page, "Kill payment", true);
    await pay(shop, "Accepted");
    await said(page, "resume automatically when the payment service is back");
    await page.locator(".steps .now").getByText("Authorizing").waitFor();
    await page.getByRole("button", { name: "Fix everything" }).click();
    await headline(shop, /Granita is yours\.$/);
    await page.context().close();
  });

  test("payment can't be reached: nobody is charged, and the pet is for sale again", { skip: byActors }, async () => {
    await addPet({ name: "Granita" });
    const { page, shop } = await counter();
    await choose(shop, "Granita");
    await openCart(shop);
    await register(shop);
    await flip(page, "Kill payment", true);
    await pay(shop, "Accepted");
    await shop.getByText("We can’t take card payments right now. You weren’t charged.").waitFor();
    await said(page, "The payment service couldn’t be reached.");
    await page.locator(".way .lane.cut").nth(1).waitFor();
    await page.getByRole("button", { name: "Fix everything" }).click();
    await said(page, "All is well.");
    await pay(shop, "Accepted"); // it is still in the cart
    await headline(shop, "Granita is yours.");
    const click = page.locator(".falls tbody tr").first();
    await click.filter({ hasText: /Checkout.*OK/ }).waitFor();
    await page.getByRole("button", { name: "‹ Earlier" }).click();
    await click.filter({ hasText: /Checkout.*unavailable/ }).waitFor();
    await page.context().close();
  });

  test("the shop dies in a purchase and is started again, and both pages tell what its order says", async () => {
    await addPet({ name: "Semifreddo" });
    const { page, shop } = await counter();
    await choose(shop, "Semifreddo");
    await openCart(shop);
    await register(shop);
    await flip(page, "Kill the shop", true);
    await pay(shop, "Accepted");
    await said(page, "The shop is down.");
    await shop.getByText("Checked again: no response.").first().waitFor();
    const late = await page.context().newPage(); // as after a reload while the shop is down
    await late.goto(PANEL);
    await said(late, "The shop is down.");
    // The shop waits 5 s for the page, which is too little on a very busy machine. With actors
    // that delay is also the lease, and a long one holds up the takeover of the order.
    if (!byActors) await shell("sed -i '1i export PETSTORED_RESCUE_AFTER_MS=600000' petstored.sh");
    await flip(page, "Kill the shop", false);
    await headline(shop, /^(Payment confirmed\. Semifreddo is yours|The payment didn’t go through\. .*)\.$/);
    const paid = await shop.getByRole("link", { name: "View receipt" }).isVisible();
    assert.ok(paid || byActors, "the sale is lost");
    await late.frameLocator("iframe").locator(".card").first().waitFor();
    await shop.getByRole("link", { name: "Your orders" }).click();
    await shop.locator(".order").getByText(paid ? /^Paid$/ : /^Cancelled|^Returned/).waitFor();
    await page.context().close();
  });

  test("a second declined order is described, and not the first, which it has cancelled", async () => {
    await addPet({ name: "Spumoni" });
    await addPet({ name: "Kulfi" });
    const { page, shop } = await counter();
    await choose(shop, "Spumoni");
    await openCart(shop);
    await register(shop);
    await pay(shop, "Declined");
    await said(page, "Spumoni is reserved for a while");
    await choose(shop, "Kulfi");
    await openCart(shop);
    await pay(shop, "Declined");
    await said(page, "The card was declined. Kulfi is reserved for a while");
    await shop.getByRole("link", { name: "Your orders" }).click();
    await shop.locator(".order").getByText(/^Cancelled/).waitFor();
    await page.reload(); // the launcher has read the first order's end by now
    await page.locator(".steps").getByText("Reserved: Kulfi").waitFor();
    assert.deepEqual(await page.locator(".steps li:not(.next) b").allInnerTexts(), ["Authorizing", "Declined"]);
    await page.context().close();
  });

  for (const loses of [false, true]) {
    test(`a slow payment service sells although the shop must reconnect${loses ? ", and the reply is lost" : ""}`, async () => {
      const name = loses ? "Mochi Ice" : "Gelato";
      await addPet({ name });
      const { page, shop } = await counter();
      await choose(shop, name);
      await openCart(shop);
      await register(shop);
      await flip(page, "Kill payment", true);
      await page.locator(".payment .box.ended").waitFor();
      await flip(page, "Kill payment", false);
      await page.locator(".payment .box.running").waitFor();
      await flip(page, "Slow payment", true);
      if (loses) await flip(page, "Lose the payment reply", true);
      const sinceMs = Date.now();
      await pay(shop, "Accepted");
      await headline(shop, new RegExp(`${name} is yours\\.$`));
      assert.ok(Date.now() - sinceMs >= 2000, "the reply wasn't delayed");
      if (loses) await page.locator(".falls tr").filter({ hasText: /(Charge|Authorize).*no reply/ }).first().waitFor();
      await page.getByRole("button", { name: "Fix everything" }).click();
      await said(page, "All is well.");
      await page.context().close();
    });
  }

  test("with large text, the panel doesn't scroll sideways", async () => {
    const { page } = await counter(), browserSettings = await page.context().newCDPSession(page);
    await page.getByText("since the last order began").waitFor();
    await browserSettings.send("Page.setFontSizes", { fontSizes: { standard: 32 } });
    for (const width of [360, 640, 1280]) {
      await page.setViewportSize({ width, height: 720 });
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    }
    await page.context().close();
  });

  // With actors, the order waits until there is room.
  test("the store is full: the customer is told that there is no room, and nothing that is meant for operators", { skip: byActors }, async () => {
    await addPet({ id: "a", name: "Affogato" }); // an order frees the pet's index keys; with a long id they would make room for it
    const { page, shop } = await counter(), quota = "KVCTL_TOKEN_FILE=kv-keeper.token kvctl quota shop --max";
    await choose(shop, "Affogato");
    await openCart(shop);
    await register(shop);
    await shop.getByLabel("Card number").waitFor();
    await shell(`${quota} 1`);
    try {
      const [refusal] = await Promise.all([page.waitForResponse("**/Checkout"), pay(shop, "Accepted")]);
      assert.match((await refusal.json()).message, /: there is no room for that$/);
      await shop.getByText("We can’t take new orders right now. You weren’t charged.").waitFor();
    } finally {
      await shell(`${quota} 0`);
    }
    await pay(shop, "Accepted");
    await headline(shop, /Affogato is yours\.$/);
    await page.context().close();
  });

  test("the books are stale while payment is down, though nobody buys", async () => {
    const { page } = await counter(), fresh = page.getByText("since the last order began");
    await fresh.waitFor();
    await flip(page, "Kill payment", true);
    await page.locator(".payment .box.ended").waitFor();
    assert.match(await page.locator("#books .head").innerText(), /Stale/);
    await flip(page, "Kill payment", false);
    await fresh.waitFor();
    await page.context().close();
  });

  test("killing the shop and losing the reply don't switch each other off", async () => {
    const { page } = await counter();
    /** Return the switches that are on, according to the launcher. */
    const switchedOn = async () => {
      await page.reload();
      await page.getByRole("switch").first().waitFor();
      return page.locator(".switch:has(:checked) span").allInnerTexts();
    };
    await flip(page, "Lose the payment reply", true);
    await flip(page, "Kill the shop", true);
    assert.deepEqual(await switchedOn(), ["Kill the shop", "Lose the payment reply"]);
    await said(page, "The shop will crash during the next purchase.");
    await flip(page, "Kill the shop", false);
    assert.deepEqual(await switchedOn(), ["Lose the payment reply"]);
    await flip(page, "Lose the payment reply", false);
    await page.context().close();
  });

  test("with both traps on, the restarted shop loses its first payment reply", async () => {
    await addPet({ name: "Tartufo" });
    const { page, shop } = await counter();
    await choose(shop, "Tartufo");
    await openCart(shop);
    await register(shop);
    await flip(page, "Lose the payment reply", true);
    await flip(page, "Kill the shop", true);
    await pay(shop, "Accepted");
    await said(page, "The shop is down.");
    const sinceUs = Date.now() * 1000;
    await flip(page, "Kill the shop", false);
    /** @type {import("../pages/run/launcher.js").Call | undefined} */
    let first;
    for await (const { calls = [] } of listen(String(new URL("/run.v1.Run/Watch", PANEL)), { purchases: true }, { token: new URL(PANEL).hash.slice(1), signal: AbortSignal.timeout(45000) })) {
      first = calls.find((/** @type {NonNullable<typeof first>} */ call) => !call.served && Number(call.startUs) > sinceUs && /\/(Charge|Authorize)$/.test(call.method));
      if (first) break;
    }
    await flip(page, "Lose the payment reply", false);
    await headline(shop, /^(Payment confirmed\. Tartufo is yours|The payment didn’t go through\. .*)\.$/);
    assert.equal(first?.code, "UNAVAILABLE");
    await page.context().close();
  });

  test("a cancelled order isn't said to have charged nothing, since the books may show a reversal", () => {
    const steps = ["AUTHORIZING", "CANCELLING", "CANCELLED"].map((state, i) => ({ order: "o", state, timeMs: 10 + i, pets: "Bruno" }));
    const checkout = { method: "Checkout", code: "FAILED_PRECONDITION", ms: 20, endMs: 20, lost: false, unreached: false };
    for (const clicks of [[], [checkout]]) assert.match(new Purchases().take(steps, clicks)?.text ?? "", /^Any charge to the card was reversed, /);
  });

  test("the customer's wait counts from the first unanswered Checkout of this purchase", () => {
    const purchases = new Purchases(), step = (/** @type {string} */ state, /** @type {number} */ timeMs) => ({ order: "o", state, timeMs, pets: "Bruno" });
    /** @param {string} code @param {number} fromMs @param {number} endMs */
    const click = (code, fromMs, endMs, method = "Checkout") => ({ method, code, ms: endMs - fromMs, endMs, lost: false, unreached: false });
    const buy = (/** @type {number} */ ms) => purchases.take([step("AUTHORIZING", ms + 10), step("PAID", ms + 40)], [click("OK", ms, ms + 46)])?.text ?? "";
    purchases.take([], [click("UNAVAILABLE", 1000, 11000)]); // the store has no leader, so there is no order yet
    assert.match(buy(15000), /waited 14\.0 seconds/);
    assert.match(buy(20000), /waited 46 milliseconds/);
    purchases.take([step("AUTHORIZING", 30000)], []); // the shop is killed, and logs no Checkout
    assert.match(purchases.take([step("PAID", 41990)], [click("OK", 41900, 42000)])?.text ?? "", /waited 12\.0 seconds/);
    purchases.take([], [click("CANCELLED", 50000, 51000), click("OK", 60000, 60010, "AddToCart")]); // the customer gave up
    assert.match(buy(70000), /waited 46 milliseconds/);
    purchases.take([step("DECLINED", 80000)], []);
    assert.equal(purchases.take([], [click("FAILED_PRECONDITION", 90000, 90010)]), undefined, "an earlier order is reported as the outcome");
  });

  test("a sale doesn't name the pets of another customer's unpaid order", () => {
    const steps = [{ order: "other", state: "AUTHORIZING", timeMs: 15, pets: "Bruno" }];
    const checkout = { method: "Checkout", code: "OK", ms: 20, endMs: 20, lost: false, unreached: false };
    assert.equal(new Purchases().take(steps, [checkout])?.title, "The pet has been sold.");
  });

  test("faults from the cluster's page are described truthfully", () => {
    /** @param {import("../pages/run/launcher.js").Process["state"][]} states @param {boolean} [cut] */
    const text = (states, cut) => Object.values(onSystem({
      processes: states.map((state, i) => ({ name: `kvd-${i + 1}`, state, leads: i === 0 })), links: [{ from: "kvd-1", to: "kvd-2", cut }],
      faults: [{ name: "killed-leader", title: "", text: "", on: states.includes("ENDED") }],
    }) ?? {}).join(" ");
    assert.match(text(["RUNNING", "ENDED", "ENDED"]), /^kvd-2 and kvd-3 are down\. The store has no majority/);
    assert.match(text(["RUNNING", "PAUSED", "RUNNING"]), /^kvd-2 is paused/);
    assert.match(text(["RUNNING", "RUNNING", "RUNNING"], true), /^The link between kvd-1 and kvd-2 is cut/);
    assert.equal(onSystem({ processes: [], links: [{ from: "kvd-1", to: "kvd-2", latencyMs: 1000 }] })?.title, "The link between kvd-1 and kvd-2 is slow.");
  });

  test("pages of other origins can't break it", async () => {
    const url = new URL("/run.v1.Run/Mend", PANEL), headers = { "content-type": "application/json" };
    const authorization = `Bearer ${new URL(PANEL).hash.slice(1)}`;
    const foreign = { ...headers, authorization, origin: "https://elsewhere.example" };
    assert.equal((await fetch(url, { method: "POST", body: "{}", headers: foreign })).status, 403);
    assert.equal((await fetch(url, { method: "POST", body: "{}", headers: { ...headers, authorization } })).status, 200);
  });
});
