// A shop's day in dollars, yen and dinars, from an empty catalogue to a refund. Its people double-click, or hold
// Enter down. At night, their sessions end.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { browser, headline, PASSWORD } from "./browser.js";
import { PROGRAMS, serve } from "./explorer-page.js";
import { sheetsCheck } from "./sheets.js";

/** @typedef {import("playwright-core").Locator} Locator */

after(() => browser.close());

/** Start an empty shop, with sam as its staff. @param {import("node:test").TestContext} t @param {string} currency */
async function openShop(t, currency) {
  const dir = mkdtempSync(`${tmpdir()}/day-`), context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  const env = { PATH: `${PROGRAMS}:${process.env.PATH}`, PETCTL_ADDRESS: "ipc://shop", PETCTL_SESSION_FILE: "session", PETCTL_TIMEOUT: "1m" };
  const sh = async (/** @type {string} */ commands) => (await promisify(execFile)("sh", ["-ec", `exec 2>&1; umask 077; ${commands}`], { cwd: dir, env })).stdout;
  /** @type {Awaited<ReturnType<typeof serve>>[]} */
  const servers = [];
  t.after(async () => {
    await context.close();
    for (const server of servers) await server.stop();
    rmSync(dir, { recursive: true });
  });
  await sh(`for who in operator merchant; do payctl token new $who shop >made; sed 1q made >$who; sed 1d made >>tokens; done
    payctl secret new first >secrets; echo ${PASSWORD} >password; echo sam ${PASSWORD} >staff`);
  for (const command of [
    "kvd --engine memory --no-auth --listen ipc://pay-kv", "kvd --engine memory --no-auth --listen ipc://shop-kv",
    "paymentd --kv ipc://pay-kv --tokens tokens --secrets secrets --insecure-plaintext --listen ipc://pay",
    `petstored --kv ipc://shop-kv --staff staff --payment ipc://pay --payment-token-file merchant --currency ${currency} --listen ipc://shop`,
  ]) servers.unshift(await serve("env", ["-C", dir, `PATH=${PROGRAMS}`, ...command.split(" "), "--listen", "http://127.0.0.1:0", "--log-level", "error"]));
  await sh(`payctl --address ipc://pay --token-file operator --timeout 1m issue 4111111111111111 --expiry 12/40 --balance 900000 --currency ${currency}
    petctl login sam --password-file password`);
  context.setDefaultTimeout(45000);
  context.on("weberror", (error) => assert.fail(error.error()));
  const page = await context.newPage();
  return { page, sh, go: (/** @type {string} */ search) => page.goto(`${servers[0].address}/shop/?${search}`) };
}

/** @param {Locator} button */
const doubleClick = (button) => button.dblclick({ delay: 40 });

/** @param {Locator} button */
async function holdEnter(button) {
  const { keyboard } = button.page();
  await button.waitFor();
  await button.focus();
  for (let i = 0; i < 5; i++) await keyboard.down("Enter");
  await keyboard.up("Enter");
}

for (const [currency, sign, price, shown, press] of /** @type {const} */ ([
  ["USD", "$", "12.50", "12.50", doubleClick], ["JPY", "¥", "128000", "128,000", holdEnter], ["JOD", "JOD", "10.125", "10.125", doubleClick],
])) {
  test(`a day in ${currency}, with ${press.name}`, async (t) => {
    const { page, sh, go } = await openShop(t, currency);
    const button = (/** @type {string | RegExp} */ name) => page.getByRole("button", { name });
    /** @type {string[]} */
    const changes = [];
    page.on("request", (request) => changes.push(.../(?<=Petstore\/)(?!Get|List)\w+/.exec(request.url()) ?? []));
    /** Press a button that asks first, and then confirm. @param {string | RegExp} name */
    const confirm = async (name) => {
      await press(button(name));
      await press(button(/^Confirm/));
    };

    assert.equal(await sh(`petctl --json list --max ${price}`), "");
    for (const command of [`petctl add --species cat --name Ida --price ${price}`, `printf 'species;name;price\\ncat;Ida;${price}' | petctl import -`]) {
      assert.match(await sh(`! ${command}`), new RegExp(`--currency ${currency}`));
    }
    await go("screen=staff");
    await page.getByLabel("Name").fill("sam");
    await page.getByLabel("Password").fill(PASSWORD);
    await press(button("Log in"));
    await page.getByLabel(`Price in ${sign}`).fill(price);
    await page.getByLabel("Name").fill("Miso");
    await page.getByLabel("Species").fill("cat");
    await press(button("Add pet"));
    await page.getByText("has been added").waitFor();
    assert.equal(await page.locator(".error:visible").count(), 0);
    const { id } = JSON.parse(await sh(`petctl --json list --min ${price} --max ${price}`));
    assert.match(await sh(`! petctl update ${id} --price 5`), new RegExp(`--currency ${currency}`));

    for (const byStaff of [false, true]) {
      await go(`min=${price}&max=${price}`);
      await press(button("Add Miso to cart"));
      await page.locator("#count").getByText("1").waitFor();
      await go("screen=checkout");
      await page.getByLabel("Test card number").fill("4111111111111111");
      await page.getByLabel("Expiry date").fill("12/40");
      await press(button(new RegExp(`^Pay .*${shown}$`)));
      await headline(page, "Miso is yours.");
      if (byStaff) await go(`screen=customer&name=${new URL(page.url()).searchParams.get("id")}`);
      await confirm(/refund/i);
      await button(/^Confirm/).waitFor({ state: "detached" });
    }
    assert.match(await sh("payctl --address ipc://pay --token-file operator balance 4111111111111111"), /^900000\b/m);
    await go(`screen=staff&id=${id}`);
    await confirm("Remove pet");
    await page.getByText("has been removed").waitFor();
    assert.equal(changes.join(" "), "Login AddPet AddToCart Checkout CancelOrder AddToCart Checkout CancelCustomerOrder RemovePet");

    await go("screen=stock");
    await press(page.getByText("Paste from a spreadsheet"));
    await sheetsCheck(page, currency);
  });
}

test("after a session has ended, each screen names the cause and offers a login", async (t) => {
  const { page, sh, go } = await openShop(t, "EUR");
  await sh(`for pet in a b; do petctl add --id $pet --species cat --name $pet --price 5; done
    petctl cart add a; petctl checkout --card 4111111111111111 --expiry 12/40
    echo '${PASSWORD}' | petctl register patty`);
  const { id } = JSON.parse(await sh("petctl --json orders"));
  for (const [screen, ...names] of [
    [`order&id=${id}`, "Return and refund", "Confirm"], [`customer&name=${id}`, "Refund", "Confirm"], ["password", "Change password"],
    ["staff&id=b", "Save"], ["staff&id=b", "Remove pet", "Confirm"], ["stock", "Download"],
  ]) {
    await go(`screen=${screen}`);
    await page.getByLabel("Name").fill(screen === "password" ? "patty" : "sam");
    await page.getByLabel("Password").fill(PASSWORD);
    await page.getByRole("button", { name: "Log in" }).click();
    await page.getByRole("button", { name: names[0] }).waitFor();
    const { token } = JSON.parse(await page.evaluate(() => sessionStorage.getItem("pet-shop-session") ?? ""));
    await page.request.post(new URL("/petstore.v1.Petstore/Logout", page.url()).href, { data: {}, headers: { authorization: `Bearer ${token}` } });
    const told = page.getByText("Your session has expired.").first().waitFor();
    for (const name of names) await page.getByRole("button", { name }).click();
    await told;
    await page.getByRole("link", { name: "Log in" }).waitFor();
    assert.equal(await page.getByText(/can’t reach|couldn’t confirm/).count(), 0, screen);
  }
});
