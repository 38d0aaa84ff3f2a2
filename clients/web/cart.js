// The cart. The browser stores it for visitors, so it outlives a reload. At login it is
// merged into the cart that the shop keeps for each customer.
//
// Pets leave the cart only through settle(), which notes those that the customer has lost. It compares
// with the browser's copy. The shop also lists the pets that staff have removed, which that copy lacks
// after a logout or on another device.
import { call, CallError, isFull } from "./api.js";
import { clickLatest, NO_CLICK } from "./clicks.js";

/** @typedef {import("./api.js").Pet} Pet */
/** @typedef {import("./api.js").Cart} Cart */
/** The name is stored because the shop forgets a removed pet. @typedef {{id: string, name: string}} Chosen */
/**
 * `reason` is the shop's, such as "CART_FULL", or else "STORE_FULL". `status` is the pet's when it was last read.
 * @typedef {Chosen & {reason?: string, status?: string}} Lost
 */

const PLACE = "pet-shop-cart";
/** The shop's limit on pets in a cart. */
const PETS_MAX = 16;

/**
 * `dropped` has the ids of pets removed while logged out. `merging` is true from a login until the shop has
 * the browser's changes.
 * @type {{pets: Chosen[], lost: Lost[], dropped: string[], merging: boolean}}
 */
let kept = { pets: [], lost: [], dropped: [], merging: false };
let shared = false; // true while logged in: the shop stores the cart
/** Pets that this tab has yet to send. Another tab that logs in may have missed them. @type {Map<string, Chosen>} */
const unsent = new Map();
/** Notifies other tabs that the customer's cart has changed, so that they read it again. */
const tabs = new BroadcastChannel(PLACE);
/** The last queued cart call; the next call waits for it. @type {Promise<unknown>} */
let last = Promise.resolve();
/** The number of ended sessions, for detecting stale replies. */
let left = 0;
/** @type {() => void} */
let changed = () => {};

const listOf = (/** @type {unknown} */ list) => (Array.isArray(list) ? list : []);

/** Return the valid pets of a stored list. Older pages stored only ids. @param {unknown} list @returns {Lost[]} */
const storedPets = (list) => listOf(list).map((pet) => (typeof pet === "string" ? { id: pet, name: "" } : pet))
  .filter((pet) => typeof pet?.id === "string" && typeof pet.name === "string");

/** Return the pets whose id isn't among `others`. @template {Chosen} T @param {T[]} pets @param {Chosen[]} others */
const without = (pets, others) => pets.filter((pet) => !others.some(({ id }) => id === pet.id));

/** Return the pets of both lists, each once. @template {Chosen} T @param {T[]} pets @param {T[]} others */
const joined = (pets, others) => [...without(pets, others), ...others];

function load() {
  try {
    const found = JSON.parse(localStorage.getItem(PLACE) ?? "{}"), dropped = listOf(found?.dropped).filter((id) => typeof id === "string");
    kept = { pets: storedPets(found?.pets), lost: storedPets(found?.lost), dropped, merging: Boolean(found?.merging) };
    for (const id of [...kept.dropped, ...kept.lost.map((pet) => pet.id)]) unsent.delete(id);
  } catch {
    // The stored cart is invalid, or storage is disabled: keep the cart in memory.
  }
  changed();
}

/** @param {Partial<typeof kept>} changes */
function keep(changes) {
  const before = JSON.stringify(kept);
  kept = { ...kept, ...changes };
  kept.pets = kept.pets.map(({ id, name }) => ({ id, name }));
  const now = JSON.stringify(kept);
  if (now === before) return;
  try {
    localStorage.setItem(PLACE, now);
  } catch {
    // Storage is disabled, so the cart lasts only as long as the page.
  }
  changed();
}

/** Fetch a pet; undefined if the shop no longer has it. @param {string} petId @param {number} [click] @returns {Promise<Pet | undefined>} */
const petFind = (petId, click) => call("GetPet", { petId }, click).then(({ pet }) => pet, (error) => {
  if (error.code !== "not_found" && error.code !== "invalid_argument") throw error;
});

/** Add pets to the lost ones. @param {Lost[]} pets */
const lose = (pets) => keep({ lost: joined(kept.lost, pets) });

/**
 * Replace the cart's pets with `pets`, and note each one that is missing and was lost. The shop drops a pet
 * unasked only if staff removed it. Any other went into the customer's order, or was removed on another device.
 * @param {(Chosen & {status?: string})[]} pets
 * @param {Map<string, string>} reasons  why a pet is missing, if known; "" if there is no loss to note
 * @param {Partial<typeof kept>} [more]  other changes to store
 * @param {Chosen[]} [added]  pets that the shop was asked to add
 */
async function settle(pets, reasons, more, added = []) {
  const mine = left, missing = without(joined(kept.pets, added), pets);
  const found = await Promise.all(missing.map(async ({ id, name }) => {
    const reason = reasons.get(id), pet = reason === undefined || reason === "PET_NOT_AVAILABLE" ? await petFind(id, NO_CLICK) : undefined;
    return { id, name, reason: reason ?? (pet ? "" : "PET_UNKNOWN"), status: pet?.status };
  }));
  if (mine !== left) return;
  const lost = found.filter(({ reason }) => reason);
  for (const id of [...reasons.keys(), ...lost.map((pet) => pet.id)]) unsent.delete(id);
  keep({ ...more, pets, lost: without(joined(kept.lost, lost), pets.filter(({ status }) => status === "AVAILABLE")) });
}

/** Return why the shop rejected a change. Throw any other error, so that the next call tries again. @param {CallError} error */
function refusal(error) {
  if (isFull(error)) return "STORE_FULL";
  if (!error.reason || error.code === "unauthenticated") throw error;
  return error.reason;
}

/**
 * Send the changes that the shop lacks, then call a method that returns the cart, and store and return the
 * cart. Calls are queued, so an old reply never replaces a newer one.
 * @param {string} method
 * @param {{petId?: string}} request
 * @param {number} [click]  as for call()
 * @param {Chosen[]} [back]  pets to add first
 * @returns {Promise<Cart>}
 */
function take(method, request, click = clickLatest(), back = []) {
  const mine = left, done = last.then(async () => {
    /**
     * Call the shop, unless the session has ended. Note removed pets at once, as the next reply may lack them.
     * @param {string} verb @param {{petId?: string}} fields @returns {Promise<Cart>}
     */
    const send = async (verb, fields) => {
      /** @type {Cart} */
      const cart = (mine === left && (await call(verb, fields, click)).cart) || {};
      const removed = (cart.removedPets ?? []).filter(({ id }) => verb !== "RemoveFromCart" || id !== fields.petId);
      if (mine === left) lose(removed.map(({ id, name }) => ({ id, name: name || (kept.pets.find((pet) => pet.id === id)?.name ?? ""), reason: "PET_UNKNOWN" })));
      return cart;
    };
    const reasons = new Map(method === "RemoveFromCart" ? [[request.petId ?? "", ""]] : []);
    const added = [kept.merging ? kept.pets : [], [...unsent.values()], back].reduce(joined).filter(({ id }) => !reasons.has(id));
    for (const petId of kept.merging ? kept.dropped : []) await send("RemoveFromCart", { petId }).catch(refusal);
    for (const { id } of added) reasons.set(id, await send("AddToCart", { petId: id }).then(() => "", refusal));
    const cart = await send(method, request), petId = cart.removedPets?.[0]?.id;
    if (mine === left) await settle(cart.pets ?? [], reasons, { dropped: [], merging: false }, added);
    // Clear the shop's list, or a dismissed notice would come back. If this fails, the next call tries again.
    if (petId) await send("RemoveFromCart", { petId }).catch(() => {});
    if (mine !== left) return {}; // the next visitor must not see this cart
    if (method !== "GetCart" || added.length) tabs.postMessage("");
    return cart;
  });
  last = done.catch(() => {});
  return done;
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
export const cartHas = (id) => kept.pets.some((pet) => pet.id === id);

/** Return the pets that the customer has lost from the cart, until cartLostForget(). */
export const cartLost = () => kept.lost;

/** @param {Chosen[]} pets */
export const cartLostForget = (pets) => keep({ lost: without(kept.lost, pets) });

/** Return true if a pet was lost because it was sold, reserved or removed. @param {Lost} pet */
export const isGone = (pet) => !pet.reason?.endsWith("_FULL");

/** Forget that a pet was unavailable, because a screen offers it. @param {Chosen} pet */
export const cartOffered = (pet) => cartLostForget(kept.lost.filter((lost) => lost.id === pet.id && isGone(lost)));

/** Read the status of lost pets again, as a reservation may end and a sale may be refunded. @param {Lost[]} pets */
export async function cartLostCheck(pets) {
  await Promise.allSettled(pets.filter(isGone).map(async ({ id }) => {
    const status = (await petFind(id, NO_CLICK))?.status;
    keep({ lost: kept.lost.map((pet) => (pet.id === id ? { ...pet, status } : pet)) });
  }));
}

/** @param {Chosen & {status?: string}} pet @param {string} [reason] why the pet is lost; omit it if the customer removes the pet */
export async function cartRemove({ id, name, status }, reason) {
  if (reason) lose([{ id, name, reason, status }]); // first, as a reload or another tab may precede the reply
  if (shared) await take("RemoveFromCart", { petId: id });
  else await settle(kept.pets.filter((pet) => pet.id !== id), new Map([[id, ""]]), { dropped: [...kept.dropped, id] });
}

/** Add a pet to the cart, or remove it if present. @param {Chosen} pet @throws {CallError} */
export async function cartToggle(pet) {
  if (cartHas(pet.id)) {
    await cartRemove(pet);
  } else if (shared) {
    await take("AddToCart", { petId: pet.id });
  } else if (cartSize() >= PETS_MAX) {
    throw new CallError("resource_exhausted", "the cart is full", "CART_FULL");
  } else {
    unsent.set(pet.id, pet);
    keep({ pets: [...kept.pets, pet], lost: without(kept.lost, [pet]), dropped: kept.dropped.filter((id) => id !== pet.id) });
  }
}

/** Put an order's pets back into the cart. @param {Chosen[]} pets */
export const cartPutBack = (pets) => take("GetCart", {}, clickLatest(), pets);

/**
 * Fetch the cart's pets with their current prices and statuses.
 * @param {number} [click] as for call() @returns {Promise<Cart>}
 */
export async function cartRead(click) {
  const stored = shared && await take("GetCart", {}, click);
  if (stored && shared) return stored; // the session may have ended meanwhile
  const asked = kept.pets, pets = (await Promise.all(asked.map(({ id }) => petFind(id, click)))).flatMap((pet) => pet ?? []);
  const gone = without(asked, pets);
  if (gone.length) await settle(without(kept.pets, gone), new Map(gone.map(({ id }) => [id, "PET_UNKNOWN"])));
  const minor = pets.reduce((all, pet) => all + (pet.status === "AVAILABLE" ? Number(pet.price.minor) : 0), 0);
  return { pets, total: { minor, currency: pets[0]?.price.currency } };
}

/** Switch to the customer's cart, after a reload or another tab's login. */
export function cartResume() {
  shared = true;
  return cartRead();
}

/** Merge the browser's cart into the customer's, after a login. */
export function cartShare() {
  keep({ merging: true });
  return cartResume();
}

/** Keep the cart only in the browser from now on, as the session has ended. */
export function cartUnshare() {
  shared = false;
  left++;
}

/** Empty the browser's cart at logout, so the next visitor can't see it. */
export function cartForget() {
  unsent.clear();
  keep({ pets: [], lost: [], dropped: [], merging: false });
}
