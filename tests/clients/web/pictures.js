// Takes the pictures of README.md: the shop, the control panel, the cluster's page and the explorer.
import { browser, choose, headline, openCart, pay, register, SHOP, visitor } from "./browser.js";
import { Explorer } from "./explorer-page.js";

const folder = new URL("../pages/pictures/", import.meta.url).pathname;
const page = await visitor({ viewport: { width: 1280, height: 900 }, reducedMotion: "reduce" });

/** @param {string} name */
const take = (name) => page.screenshot({ path: `${folder}${name}.png` });

await page.getByRole("button", { name: /^(Add|Remove) Biscuit / }).click();
await page.mouse.move(0, 0);
await page.waitForLoadState("networkidle"); // pets are pictures of the shop's
await take("catalogue");
await page.getByRole("button", { name: /^(Add|Remove) Biscuit / }).click();

await page.setViewportSize({ width: 1440, height: 900 });
await page.goto(process.env.PANEL ?? "");
const shop = page.frameLocator("iframe");
await choose(shop, "Miso");
await openCart(shop);
await register(shop, "ann");
await page.getByRole("switch", { name: "Lose the payment reply" }).check();
await pay(shop, "Accepted");
await headline(shop, /yours\.$/);
await page.getByText("+240.00").waitFor();
await page.mouse.move(0, 0);
await take("panel");

await page.setViewportSize({ width: 1280, height: 720 });
await page.goto(String(new URL("/cluster/", process.env.PANEL)));
await page.getByRole("button", { name: /^kvd-\d term \d+, leader$/ }).click();
await page.getByRole("button", { name: "Kill" }).click();
await page.getByRole("button", { name: /^kvd-\d down$/ }).waitFor();
await page.getByRole("button", { name: /^kvd-\d term \d+, leader$/ }).waitFor();
await page.getByRole("button", { name: "Previous event" }).click();
await page.getByRole("button", { name: "Previous event" }).click();
await page.mouse.move(0, 0);
await take("cluster");

const explorer = await Explorer.open(new URL("/rpc", SHOP).href, { viewport: { width: 1280, height: 720 } });
const account = { user: "bob", password: "staple and paperclip" };
await explorer.call("Register", account);
await explorer.call("Login", account);
await explorer.page.getByText("Use this token").click();
await explorer.call("ListPets", { species: "cat" });
await explorer.call("AddToCart", { pet_id: "cat-olive" });
await explorer.call("Checkout", { idempotency_key: "purchase-1", "card.number": "4111111111111111", "card.expiry_month": "12", "card.expiry_year": "2030" });
await explorer.page.locator("#input").evaluate((pane) => pane.scrollTo(0, 0));
await explorer.page.mouse.move(0, 0);
await explorer.page.screenshot({ path: `${folder}explorer.png` });
await browser.close();
