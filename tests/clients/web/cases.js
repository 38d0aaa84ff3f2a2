// The ten cases of the cluster's page, at the pace at which people see them. Each shop has
// one cluster to break, so several shops play side by side.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { CASES } from "../pages/cluster/cases.js";
import { browser } from "./browser.js";

/** Shops that play no case now. */
const free = (process.env.PANEL ?? "").split("\n").map((panel) => new URL(panel));

/** The page gives up by itself. */
const PATIENCE_MS = 590000;

/**
 * This case must succeed at the first try, in each of several rounds. A round restarts a member, so the next one
 * begins with other connections between the members.
 */
const SPLIT = "The vote is split", SPLIT_ROUNDS = 3;

/** @param {import("playwright-core").Page} page @param {URL} panel @param {string} title */
async function play(page, panel, title) {
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("pageerror", (error) => assert.fail(error));
  await page.goto("about:blank"); // the next line alone wouldn't load the page again
  await page.goto(String(new URL(`/cluster/${panel.hash}`, panel)));
  const button = page.getByRole("button", { name: title });
  await button.click();
  if (title === "A follower needs a snapshot") { // it takes longest
    await page.getByText(/^Waiting until kvd-\d discards entry \d+: its log starts at index \d+ \(\d+ s\)$/).waitFor();
    assert.equal(await page.evaluate(() => document.documentElement.scrollHeight), 720, "a projector does not show all");
  }
  const ended = button.filter({ hasText: /confirmed|Try again/ });
  if (title === SPLIT) {
    const again = page.getByRole("heading", { name: "That didn’t go as planned. Trying again." });
    assert.match(await ended.or(again).innerText(), /confirmed/);
  }
  await ended.waitFor();
  if (await page.getByText("Try again", { exact: true }).isVisible()) { // as on a busy machine
    await button.click();
    await ended.waitFor();
  }
  // The button changes at once, but the caption only with the next frame.
  await page.locator("#what").filter({ hasText: /^(✓ Confirmed|✕ Not confirmed|This case didn’t finish)/ }).waitFor();
  assert.match(await page.locator("#what").innerText(), /^✓ Confirmed: /, await page.locator("#why").innerText());
}

after(() => browser.close());

describe("what happens when", { concurrency: free.length }, () => {
  for (const { title, when } of CASES) {
    test(when, async () => {
      const panel = free.pop();
      assert(panel);
      const page = await (await browser.newContext({ viewport: { width: 1280, height: 720 } })).newPage();
      try {
        for (let round = 0; round < (title === SPLIT ? SPLIT_ROUNDS : 1); round++) await play(page, panel, title);
      } finally {
        await page.context().close();
        free.push(panel);
      }
    });
  }
});
