// Journeys of who watches the members of the store agree, and breaks them.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Story } from "../pages/cluster/story.js";
import { ask, listen } from "../pages/connect.js";
import { browser, check, gate, headline, shell } from "./browser.js";

const PANEL = new URL(process.env.PANEL ?? "");

/** @typedef {import("playwright-core").Page} Page */

/** Open a page in a browser of its own. @param {string | URL} url */
async function open(url) {
  const page = await (await browser.newContext({ viewport: { width: 1280, height: 720 } })).newPage();
  page.setDefaultTimeout(45000);
  page.on("pageerror", (error) => assert.fail(error));
  await page.goto(String(url));
  return page;
}

/** The cluster's page of the launcher. */
const cluster = () => open(new URL(`/cluster/?hurry${PANEL.hash}`, PANEL));

/** @param {Page} page */
const leaderOn = (page) => page.getByRole("button", { name: /^kvd-\d term \d+, leader$/ });

/** @param {Page} page */
const fixOn = (page) => page.getByRole("button", { name: "Fix everything" }).click();

/** Break off a page's streams, as the end of their server does. @param {Page} page */
const breakStreams = (page) => page.evaluate(() => stop());

/** A member of the store, as the launcher tells of it. */
async function member() {
  for await (const { system } of listen(String(new URL("/run.v1.Run/Watch", PANEL)), {}, { token: PANEL.hash.slice(1) })) {
    const found = system?.processes.find((/** @type {{name: string}} */ process) => process.name === "kvd-2");
    if (found?.address) return found;
  }
}

test("the past begins when all members that run have told how they are", () => {
  const story = new Story(["n1", "n2", "n3"], true);
  const hear = (/** @type {number} */ i, /** @type {string} */ role, /** @type {number} */ nowUs) => {
    story.take(i, { nowUs, cluster: { id: String(i + 1) }, events: [{ timeUs: nowUs, status: { role, term: 4, leader: "2" } }] }, nowUs / 1000);
    story.advance(nowUs / 1000 + 1000);
  };
  story.surroundings(["runs", "runs", "dead"], []);
  hear(0, "FOLLOWER", 5e6);
  story.surroundings(["runs", "runs", "starts"], []);
  story.surroundings(["runs", "runs", "dead"], []);
  assert.equal(story.moments.length, 0);
  hear(1, "LEADER", 6e6);
  assert.deepEqual(story.moments.map(({ at, what }) => [at, what]), [[6e6, "n2 is the leader in term 4."]]);
  story.surroundings(["runs", "dead", "dead"], []);
  assert.deepEqual(story.moments.map(({ what }) => what), ["n2 is the leader in term 4.", "n2 is down."]);
  assert.equal(story.moments[0].members[1].role, "LEADER");
});

test("a killed leader's last report doesn't elect it again", () => {
  const story = new Story(["n1"], true);
  const report = (/** @type {number} */ nowUs) => story.take(0, { nowUs, events: [{ timeUs: nowUs, status: { role: "LEADER", term: 4 } }] }, nowUs / 1000);
  report(5e6);
  story.advance(6000);
  report(7e6);
  story.surroundings(["dead"], []);
  story.advance(8000);
  assert.equal(story.now.what, "n1 is down.");
});

test("messages for reads are hidden, unless a case is about them", () => {
  const story = new Story(["n1", "n2"], true);
  const send = (/** @type {number} */ nowUs) => {
    story.take(0, { nowUs, events: ["READ", "APPEND"].map((type) => ({ timeUs: nowUs, sent: { type, peer: "2" } })) }, nowUs / 1000);
    story.advance(nowUs / 1000 + 1000);
    return story.now.messages.filter(({ at }) => at === nowUs).map(({ what }) => what);
  };
  story.identify(["1", "2"]);
  assert.deepEqual(send(5e6), ["beat"]);
  story.showsReads = true;
  assert.deepEqual(send(6e6), ["read", "beat"]);
});

// One after the other: there is one cluster to break.
describe("the cluster", () => {
  test("the leader is killed, another one is shown to lead, and all can be seen once more", async () => {
    const page = await cluster(), leader = leaderOn(page), now = page.getByText("Live", { exact: true });
    const before = await leader.getAttribute("aria-label") ?? "", name = before.slice(0, 5);
    await leader.click();
    assert.equal(await page.evaluate(() => document.documentElement.scrollHeight), 720, "a projector does not show all");
    await page.getByRole("button", { name: "Kill" }).click();
    await page.getByRole("button", { name: `${name} down` }).waitFor();
    await leader.waitFor();
    assert.notEqual(await leader.getAttribute("aria-label"), before);
    await page.getByRole("slider", { name: "Event" }).focus();
    await page.keyboard.press("Home");
    await page.getByText(/^[\d.]+ s ago$/).waitFor();
    while (!await page.getByRole("button", { name: before }).isVisible()) { // it may have been elected after we came
      assert(!await now.isVisible(), `${before} is nowhere in the past`);
      await page.keyboard.press("ArrowRight");
    }
    await page.getByRole("button", { name: "Back to live" }).click();
    await fixOn(page);
    await page.getByRole("button", { name: new RegExp(`^${name} term \\d+, follower$`) }).waitFor();
    await check(page, "cluster");
    await page.context().close();
  });

  test("a case that is too slow is not called untrue, and comes true when it is tried again", async () => {
    const page = await cluster(), chosen = page.getByRole("button", { name: "A read would be stale" });
    await page.route("**/kv.v1.Kv/Put", (route) => route.abort());
    await chosen.click();
    await headline(page, "This case didn’t finish.");
    await page.unroute("**/kv.v1.Kv/Put");
    await chosen.filter({ hasText: "Try again" }).click();
    await headline(page, /^✓ Confirmed: kvd-\d never returned the stale value as current\.$/);
    await page.context().close();
  });

  for (const where of ["its page", "another browser", "a terminal"]) {
    test(`a case makes no claim after a repair from ${where}`, async () => {
      const page = await cluster(), fixer = where === "another browser" ? await open(PANEL) : page, reached = gate(), fixed = gate();
      // Hold back the write that the last member must refuse, without a deadline.
      await page.exposeFunction("hold", () => (reached.open(), fixed.opened));
      await page.evaluate(`{
        const plain = fetch;
        fetch = (url, init) => String(init.body).includes(btoa("by one alone")) ? hold().then(() => plain(url, { ...init, signal: null })) : plain(url, init);
      }`);
      await page.getByRole("button", { name: "The majority crashes" }).click();
      await reached.opened;
      await page.getByRole("button", { name: /^kvd-\d down$/ }).nth(1).waitFor();
      await (where === "a terminal" ? shell("for n in 1 2 3; do echo start kvd-$n; done >launcher") : fixOn(fixer));
      await leaderOn(page).waitFor();
      fixed.open();
      await headline(page, /onfirmed: |^The case has stopped|^This case/);
      assert.equal(await page.locator("#what").innerText(), "The case has stopped, because you changed something.");
      await Promise.all([page, fixer].map((one) => one.context().close()));
    });
  }

  for (const how of ["stopped", "left"]) {
    test(`a case that is ${how} ends its faults`, async () => {
      const page = await cluster(), panel = await open(PANEL);
      // Keep the case at its slow link, by dropping the command that follows.
      await page.evaluate(`{
        const plain = fetch;
        fetch = (url, init) => String(init.body).includes("KILL") ? Promise.resolve(Response.json({})) : plain(url, init);
      }`);
      await page.getByRole("button", { name: "The vote is split" }).click();
      await panel.getByText(/^The link between kvd-\d and kvd-\d is slow\.$/).waitFor();
      if (how === "stopped") {
        await page.getByRole("button", { name: "Stop" }).click();
        await headline(page, "You stopped the case.");
      } else {
        await page.getByRole("link", { name: "Control panel" }).click();
      }
      await panel.getByText("All is well.").waitFor();
      await Promise.all([page, panel].map((one) => one.context().close()));
    });
  }

  test("two tabs agree on the speed, a restarted member gets it, and fixing everything ends it", async () => {
    const first = await cluster(), second = await cluster();
    const followers = (/** @type {Page} */ page) => page.getByRole("button", { name: /^kvd-\d term \d+, follower$/ });
    const shows = (/** @type {Page} */ page, /** @type {number} */ slowdown) => page.locator(`#slow:has([value="${slowdown}"]:checked)`).waitFor();
    /** Wait until `act` has made `page` send a factor to all members. @param {Page} page @param {number} slowdown @param {() => Promise<unknown>} act */
    const sends = (page, slowdown, act) => {
      let n = 0;
      return Promise.all([page.waitForResponse((one) => one.url().endsWith("/SlowDown") && one.request().postDataJSON().slowdown === slowdown && ++n === 3), act()]);
    };
    for (const page of [first, second]) await followers(page).nth(1).waitFor();
    await sends(first, 20, () => first.getByLabel("Speed").selectOption("20"));
    await shows(second, 20);
    await sends(second, 1, () => fixOn(second));
    await shows(first, 1);
    await sends(second, 5, () => second.getByLabel("Speed").selectOption("5"));
    await shows(first, 5);
    await second.context().close();

    await followers(first).first().click();
    await first.getByRole("button", { name: "Kill" }).click();
    await sends(first, 5, () => first.getByRole("button", { name: "Restart" }).click());
    const panel = await open(PANEL);
    await panel.getByText("All is well.").waitFor();
    await sends(panel, 1, () => fixOn(panel));
    await shows(first, 1);
    await Promise.all([first, panel].map((page) => page.context().close()));
  });

  test("an error has a member's name in place of its id", async () => {
    const page = await cluster(), { address, token } = await member();
    const { id } = await ask(`${address}/kv.v1.Cluster/GetCluster`, { alone: true }, { token });
    await page.route("**/TransferLeadership", (route) => route.fulfill({
      status: 400, json: { code: "failed_precondition", message: `${BigInt(id).toString(16).padStart(16, "0")} is silent` },
    }));
    await page.getByRole("button", { name: /^kvd-2 term [1-9]/ }).click();
    await page.getByRole("button", { name: "Make leader" }).click();
    assert.equal(await page.locator("#say:not(:empty)").innerText(), "That failed: kvd-2 is silent.");
    await page.context().close();
  });

  test("without the launcher, neither page shows its last report as the present", async () => {
    const page = await cluster(), panel = await open(PANEL);
    await leaderOn(page).waitFor();
    await panel.getByText("since the last order began").waitFor();
    await Promise.all([page, panel].map(breakStreams));
    await page.getByText("Disconnected", { exact: true }).waitFor();
    assert.equal(await page.locator("#what").innerText(), "The launcher isn’t responding.");
    assert.equal(await page.getByRole("button", { name: /, leader$|Fix everything|The vote is split/ }).count(), 0);
    await panel.getByText("The launcher isn’t responding.").waitFor();
    assert.equal(await panel.locator(".box:not(.ended), .switch input:enabled").count(), 0);
    assert.match(await panel.locator("#books .head").innerText(), /Stale/);
    await Promise.all([page, panel].map((one) => one.context().close()));
  });

  test("a member in service shows the same to operators, without buttons to break it", async () => {
    const { address, token } = await member(), page = await open(`${address}/cluster/`), field = page.getByLabel("Operator token");
    await field.fill("nobody's");
    await field.press("Enter");
    await page.getByText("This server doesn’t recognise that token.").waitFor();
    // A proxy is told not to hold up the news.
    const streams = page.waitForResponse((one) => one.url().endsWith("/WatchMember") && one.headers()["x-accel-buffering"] === "no");
    await field.fill(token);
    await field.press("Enter");
    await streams;
    await page.getByRole("img", { name: /^kvd-\d term \d+, leader$/ }).waitFor();
    assert.equal(await page.getByRole("button", { name: /Kill|Fix|^kvd/ }).count(), 0);

    await page.route("**/kv.v1.Cluster/*", (route) => route.abort());
    await breakStreams(page);
    await headline(page, "This server isn’t responding.");
    assert.equal(await page.locator("#past").innerText(), "Disconnected");
    await page.unroute("**/kv.v1.Cluster/*");
    await page.getByText("Live", { exact: true }).waitFor();
    assert.notEqual(await page.locator("#what").innerText(), "This server isn’t responding.");

    // A member that hangs keeps the stream open.
    const control = (/** @type {string} */ action) => ask(String(new URL("/run.v1.Run/Control", PANEL)), { process: "kvd-2", action }, { token: PANEL.hash.slice(1) });
    await control("PAUSE");
    try {
      await headline(page, "This server isn’t responding.");
      assert.equal(await page.locator("#past").innerText(), "Disconnected");
      assert.equal(await page.getByRole("img", { name: /, leader$/ }).count(), 0);
    } finally {
      await control("RESUME");
    }
    await page.getByRole("img", { name: /^kvd-\d term \d+, leader$/ }).waitFor();
    await page.context().close();
  });
});
