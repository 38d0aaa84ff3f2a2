// The cart. The browser stores it for visitors, so it outlives a reload. At login it is
// merged into the cart that the shop keeps for each customer.
import { call, CallError } from "./api.js";
import { clickLatest, NO_CLICK } from "./clicks.js";

/** @typedef {import("./api.js").Pet} Pet */
/** @typedef {import("./api.js").Cart} Cart */

const PLACE = "pet-shop-cart";
/** The shop's limit on pets in a cart. */
const PETS_MAX = 16;

/** The ids of the pets in the cart, and of pets removed while logged out. */
let kept = { pets: /** @type {string[]} */ ([]), dropped: /** @type {string[]} */ ([]) };
let shared = false; // true while logged in: the shop stores the cart
/** Pets that this tab added as a visitor. Another tab that logs in may have missed them. @type {Set<string>} */
const unsent = new Set();
/** Notifies other tabs that the customer's cart has changed, so that they read it again. */
const tabs = new BroadcastChannel(PLACE);
/** The last queued cart call; the next call waits for it. @type {Promise<unknown>} */
let last = Promise.resolve();
/** The number of ended sessions, for detecting stale replies. */
let left = 0;
/** @type {() => void} */
let changed = () => {};

const ids = (/** @type {unknown} */ list) => (Array.isArray(list) ? list.filter((id) => typeof id === "string") : []);

function load() {
  try {
    const found = JSON.parse(localStorage.getItem(PLACE) ?? "{}");
    kept = { pets: ids(found?.pets), dropped: ids(found?.dropped) };
    for (const id of kept.dropped) unsent.delete(id);
  } catch {
    // The stored cart is invalid, or storage is disabled: keep the cart in memory.
  }
  changed();
}

/** @param {string[]} pets @param {string[]} [dropped] */
function keep(pets, dropped = []) {
  const before = JSON.stringify(kept), now = JSON.stringify({ pets, dropped });
  kept = { pets, dropped };
  if (now === before) return;
  try {
    localStorage.setItem(PLACE, now);
  } catch {
    // Storage is disabled, so the cart lasts only as long as the page.
  }
  changed();
}

/**
 * Call a method that returns the cart, then store and return the cart. Calls are queued, so an old reply
 * never replaces a newer one.
 * @param {string} method
 * @param {object} request
 * @param {number} [click]  as for call()
 * @returns {Promise<Cart>}
 */
function take(method, request, click = clickLatest()) {
  const mine = left, done = last.then(async () => {
    /** @type {Cart} */
    const cart = mine === left ? (await call(method, request, click)).cart ?? {} : {};
    if (mine !== left) return {}; // the next visitor must not see this cart
    keep((cart.pets ?? []).map((pet) => pet.id));
    if (method !== "GetCart") tabs.postMessage("");
    return cart;
  });
  last = done.catch(() => {});
  return done;
}

/** Ignore an error with a reason, such as a sold pet or a full cart. Rethrow others. @param {CallError} error */
function passOver(error) {
  if (!error.reason) throw error;
}

/** @param {() => void} fn called after each change */
export function cartOpen(fn) {
  changed = fn;
  load();
  addEventListener("storage", (event) => event.key === PLACE && load());
  tabs.addEventListener("message", () => shared && cartRead(NO_CLICK).catch(() => {}));
}

export const cartSize = () => kept.pets.length;

/** @param {string} id */
export const cartHas = (id) => kept.pets.includes(id);

/** Add a pet to the cart, or remove it if present. @param {string} id @throws {CallError} */
export async function cartToggle(id) {
  const has = cartHas(id);
  if (shared) {
    await take(has ? "RemoveFromCart" : "AddToCart", { petId: id });
  } else if (has) {
    unsent.delete(id);
    keep(kept.pets.filter((other) => other !== id), [...kept.dropped, id]);
  } else if (cartSize() >= PETS_MAX) {
    throw new CallError("resource_exhausted", "the cart is full", "CART_FULL");
  } else {
    unsent.add(id);
    keep([...kept.pets, id], kept.dropped.filter((other) => other !== id));
  }
}

/** Put an order's pets back into the cart, skipping unavailable ones. @param {{id: string}[]} pets */
export async function cartPutBack(pets) {
  for (const { id } of pets) {
    await take("AddToCart", { petId: id }).catch(passOver);
  }
}

/**
 * Fetch the cart's pets with their current prices and statuses.
 * @param {number} [click] as for call() @returns {Promise<Cart>}
 */
export async function cartRead(click) {
  const stored = shared && await take("GetCart", {}, click);
  if (stored && shared) return stored; // the session may have ended meanwhile
  const found = await Promise.all(kept.pets.map((petId) => call("GetPet", { petId }, click).catch((error) => {
    if (error.code === "not_found" || error.code === "invalid_argument") return {};
    throw error;
  })));
  const pets = /** @type {Pet[]} */ (found.flatMap(({ pet }) => pet ?? []));
  if (pets.length < cartSize()) keep(pets.map((pet) => pet.id), kept.dropped); // drop pets that no longer exist
  const minor = pets.reduce((all, pet) => all + (pet.status === "AVAILABLE" ? Number(pet.price.minor) : 0), 0);
  return { pets, total: { minor, currency: pets[0]?.price.currency } };
}

/**
 * Apply additions and removals to the shop's cart, then read it.
 * @param {string[]} pets to add @param {string[]} dropped
 */
function merge(pets, dropped) {
  const mine = left, sent = last.then(async () => {
    for (const petId of dropped) if (mine === left) await call("RemoveFromCart", { petId });
    for (const petId of pets) if (mine === left) await call("AddToCart", { petId }).catch(passOver);
    if (pets.length) tabs.postMessage("");
  });
  shared = true;
  unsent.clear();
  last = sent.catch(() => {});
  return sent.then(() => cartRead());
}

/** Merge the browser's cart into the customer's, after a login. */
export const cartShare = () => merge(kept.pets, kept.dropped);

/** Switch to the customer's cart, after a reload or another tab's login. */
export const cartResume = () => merge([...unsent], []);

/** Keep the cart only in the browser from now on, as the session has ended. */
export function cartUnshare() {
  shared = false;
  left++;
}

/** Empty the browser's cart at logout, so the next visitor can't see it. */
export const cartForget = () => keep([]);
