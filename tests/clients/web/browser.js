// A browser in front of the shop, and what people do there.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import { chromium } from "playwright-core";

/** @typedef {import("playwright-core").Page} Page */
/** A page, or one that stands in a frame. @typedef {Page | import("playwright-core").FrameLocator} Shop */

/** Where the shop's pages are. */
export const SHOP = process.env.SHOP ?? "";

export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? "",
  args: process.getuid?.() === 0 ? ["--no-sandbox"] : [], // it refuses to work for root with one
});

export const PASSWORD = "correct horse battery";

let visitors = 0;

/** A script for pages: their pauses of up to three seconds take a tenth of the time. */
export const HURRY = () => {
  const wait = setTimeout;
  Object.assign(globalThis, { setTimeout: (/** @type {() => void} */ fn, ms = 0) => wait(fn, ms >= 1000 && ms <= 3000 ? ms / 10 : ms) });
};

/** Holds something back until the test opens it. */
export function gate() {
  /** @type {(value?: unknown) => void} */
  let open = () => {};
  const opened = new Promise((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

/**
 * Open a tab of a browser at a screen.
 * @param {import("playwright-core").BrowserContext} context
 * @param {string} search  the address behind the shop's
 * @param {{user: string, token: string, staff: boolean}} [session]  to begin with
 */
export async function tab(context, search, session) {
  const page = await context.newPage();
  page.setDefaultTimeout(45000);
  page.on("pageerror", (error) => assert.fail(error));
  if (session) {
    await page.addInitScript((text) => {
      if (!sessionStorage.getItem("begun")) sessionStorage.setItem("pet-shop-session", text);
      sessionStorage.setItem("begun", "yes");
    }, JSON.stringify(session));
  }
  await page.goto(SHOP + search);
  return page;
}

/**
 * Somebody with a browser of their own, before the shop's window. A mistake of the
 * pages' own fails the journey.
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
export async function visitor(options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
  const page = await tab(context, "");
  await page.locator(".card").first().waitFor();
  return page;
}

/** Call a method as a program does. @param {string} method @param {object} request @param {string} [token] */
export async function call(method, request, token) {
  const response = await fetch(new URL(`/petstore.v1.Petstore/${method}`, SHOP), {
    method: "POST",
    headers: { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify(request),
  });
  const reply = await response.json();
  assert.ok(response.ok, `${method}: ${JSON.stringify(reply)}`);
  return reply;
}

/** Run commands in the shop's folder, as its tips say. @param {string} commands */
export const shell = (commands) => promisify(execFile)("sh", ["-c", `. ./environment && ${commands}`], { cwd: process.env.FOLDER });

/** One session for all pets: many logins of a name at once are refused. @type {Promise<{token: string}> | undefined} */
let staff;

const staffToken = async () => (await (staff ??= call("Login", { user: "sam", password: process.env.STAFF_PASSWORD }))).token;

/** A browser in which staff is logged in. @param {string} search the address behind the shop's */
export const staffTab = async (search) =>
  tab(await browser.newContext({ viewport: { width: 1280, height: 900 } }), search, { user: "sam", token: await staffToken(), staff: true });

/** Staff takes in a pet that no other journey buys. @param {object} pet */
export async function addPet(pet) {
  const token = await staffToken();
  return (await call("AddPet", { pet: { species: "cat", price: { minor: "1200", currency: "EUR" }, ...pet } }, token)).pet;
}

/** Staff changes a pet's price. @param {string} petId @param {string} minor */
export const updatePet = async (petId, minor) => call("UpdatePet", { petId, price: { minor, currency: "EUR" } }, await staffToken());

/** Names and prices of a species, as the shop has them. @param {string} species */
export const pricesOf = async (species) => ((await call("ListPets", { species, sort: "NAME", pageSize: 100 })).pets ?? [])
  .map((/** @type {any} */ pet) => `${pet.name} ${pet.price.minor}`);

/** Staff removes a pet. @param {string} petId */
export const removePet = async (petId) => call("RemovePet", { petId }, await staffToken());

/** Somebody buys a pet, by a program. @param {string} petId */
export async function sell(petId) {
  const user = `buyer-${process.pid}-${++visitors}`, password = PASSWORD;
  await call("Register", { user, password });
  const { token } = await call("Login", { user, password });
  const { cart } = await call("AddToCart", { petId }, token);
  await call("Checkout", { total: cart.total, idempotencyKey: user, card: { number: "4111111111111111", expiryMonth: 12, expiryYear: 2030 } }, token);
}

/** Look for a pet by its name, and put it into the cart. @param {Shop} page @param {string} name */
export async function choose(page, name) {
  if (!await page.getByLabel("Search").isVisible()) await page.getByRole("link", { name: "Pets", exact: true }).click();
  await page.getByLabel("Search").fill(name);
  await page.getByRole("button", { name: `Add ${name} to cart` }).click();
}

/** @param {Shop} page */
export const openCart = (page) => page.getByRole("link", { name: /^Cart/ }).click();

/** Become a customer, where the shop asks for one. @param {Shop} page @param {string} [name] */
export async function register(page, name = `visitor-${process.pid}-${++visitors}`) {
  await page.getByRole("link", { name: /Register( to pay)?$/ }).click();
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByRole("button", { name: "Register" }).click();
  await page.getByRole("button", { name: /^Log out/ }).waitFor();
}

/** @param {Page} page @param {string} user @param {string} password */
export async function logIn(page, user, password) {
  await page.getByRole("link", { name: "Log in" }).click();
  await page.getByLabel("Name").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("button", { name: `Log out ${user}` }).waitFor();
}

/** Log in as staff. @param {Page} page */
export const enterStaff = (page) => logIn(page, "sam", process.env.STAFF_PASSWORD ?? "");

/** Pay with one of the shop's test cards. @param {Shop} page @param {string} card */
export async function pay(page, card) {
  await page.getByRole("button", { name: card }).click();
  await page.getByRole("button", { name: /^Pay/ }).click();
}

/** Wait for a screen by its headline. @param {Shop} page @param {string | RegExp} name */
export const headline = (page, name) => page.getByRole("heading", { level: 1, name }).waitFor();

/** Widths of phones, of a desk at 200 %, of tablets, notebooks and wide screens. */
const WIDTHS = [360, 390, 640, 820, 1280, 1440, 2200];

/** What sticks out of its place on the page as it is, to either side. */
function sticksOut() {
  const found = /** @type {string[]} */ ([]), texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange();
  /** Whether something that scrolls or cuts keeps it. @param {Element | null} at @returns {boolean} */
  const isKept = (at) => at !== null && (at.matches(".away") || getComputedStyle(at).overflowX !== "visible" || isKept(at.parentElement));
  if (document.documentElement.scrollWidth > innerWidth) found.push("the page scrolls sideways");
  while (texts.nextNode()) {
    const { parentElement: parent, textContent: text } = texts.currentNode;
    let block = parent;
    while (block && /^(inline|contents)$/.test(getComputedStyle(block).display)) block = block.parentElement;
    if (!parent?.checkVisibility() || !block || !text?.trim() || isKept(parent)) continue;
    range.selectNode(texts.currentNode);
    const place = block.getBoundingClientRect();
    for (const { left, right, width } of range.getClientRects()) {
      if (width && (left < place.left - 1 || right > Math.min(place.right, innerWidth) + 1)) {
        found.push(`${block.tagName} ${block.className}: ${text.slice(0, 40)}`);
        break;
      }
    }
  }
  for (const pet of document.querySelectorAll(".pet")) {
    if (pet.checkVisibility() && Math.abs(pet.clientWidth - pet.clientHeight) > 2) found.push(`a picture of ${pet.clientWidth}×${pet.clientHeight}`);
  }
  return found;
}

/** Whatever people have written and photographed stays in its place. @param {Page} page @param {string} name */
export async function fits(page, name) {
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 844 });
    assert.deepEqual(await page.evaluate(sticksOut), [], `${name}, ${width} px`);
  }
}

/**
 * List the headings and labels that wrap inside a word, stick out of their box in a diagram, or are crossed by a line.
 * @param {Shop} page
 */
export const brokenLabels = (page) => page.locator("body").evaluate((body) => {
  const found = /** @type {string[]} */ ([]), texts = document.createTreeWalker(body, NodeFilter.SHOW_TEXT), range = document.createRange();
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (!text.parentElement?.closest("h1, h2, h3, label, button, .button, th")) continue;
    for (const { 0: word, index } of text.textContent?.matchAll(/\b[a-z]{2,12}\b/gi) ?? []) { // longer words may have to wrap
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      if (new Set([...range.getClientRects()].map(({ top }) => top)).size > 1) found.push(`wraps: ${word}`);
    }
  }
  for (const box of body.querySelectorAll(".picture > .box")) {
    if (box.getBoundingClientRect().right > Number(box.parentElement?.getBoundingClientRect().right) + 1) found.push(`sticks out: ${box.textContent}`);
  }
  for (const figure of body.querySelectorAll("figure")) {
    const points = [...figure.querySelectorAll("path")].flatMap((path) => Array.from({ length: path.getTotalLength() }, (_, i) => path.getPointAtLength(i)));
    for (const label of figure.querySelectorAll("text")) {
      const { left, right, top, bottom } = DOMRect.fromRect(label.getBBox());
      if (points.some(({ x, y }) => x > left && x < right && y > top && y < bottom)) found.push(`crossed: ${label.textContent}`);
    }
  }
  return found;
});

const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** A screen fits a phone by night and a desk by day, for everybody. @param {Page} page @param {string} name */
export async function check(page, name) {
  if (!await page.evaluate("'axe' in window")) await page.evaluate(axe);
  for (const [width, colorScheme] of /** @type {const} */ ([[390, "dark"], [1280, "light"]])) {
    await page.setViewportSize({ width, height: 844 });
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, `${name} scrolls sideways`);
    assert.deepEqual(await brokenLabels(page), [], `${name}, ${width} px`);
    const found = await page.evaluate(`axe.run({ resultTypes: ["violations"] }).then((all) =>
      all.violations.flatMap((one) => one.nodes.map((node) => one.id + ": " + node.html)))`);
    assert.deepEqual(found, [], `${name}, ${width} px, ${colorScheme}`);
  }
}
