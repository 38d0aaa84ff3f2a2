// The customer's recent purchases: open, held for another card, or just ended. They are
// read from the shop and shown above every screen, so they outlive reloads, tabs and logins.
//
// The banner is in every tab, and shows the outcome of the last order for ten minutes. It also
// reports a purchase that ended without an order, until it is hidden or reloaded. Pets that were
// lost from the cart stay in it until they are dismissed or offered again, with their current
// status. An ended reservation stays until it is dismissed, but only in the tabs that saw it open.
import { call, sessionOf } from "./api.js";
import { cartHas, cartLost, cartLostCheck, cartLostForget, cartRead, cartSize, isGone } from "./cart.js";
import { NO_CLICK } from "./clicks.js";
import { serverNow } from "./connect.js";
import { element, icon, names, one, write } from "./page.js";
import { address } from "./routes.js";

/** @typedef {import("./api.js").Order} Order */

/** What to say of the money until a cancellation has ended, because the card may have been charged. */
export const MONEY_BACK = "Any hold or charge on your card will be undone.";

/** How long after its creation a finished order may appear in the banner. */
const NEWS_MS = 10 * 60000;
/** The polling interval while an order is open. */
export const POLL_MS = 2000;
const LOST_POLL_MS = 3000;
/** The localStorage key for the time of a Checkout that has no reply yet, and perhaps no order yet. */
const SENT = "pet-shop-paying";
/** How long the time under SENT counts; longer than a call can take. */
const SENT_MS = 15000;
/** The sessionStorage key for `marks`. */
const MARKS = "pet-shop-orders";

/** The customer's latest orders, newest first. @type {Order[]} */
let orders = [];
/** The keys (id and state) of the results and reservations that this tab has shown. @type {Set<string>} */
let marks = new Set();
try {
  marks = new Set(JSON.parse(sessionStorage.getItem(MARKS) ?? "[]"));
} catch {
  // The stored value is invalid, or storage is disabled: a reload shows the last result again.
}
/**
 * This page's purchases that may have no order: being retried, rejected, or abandoned.
 * @typedef {{pets: {id: string, name: string}[], state: "asking" | "refused" | "unknown"}} Attempt
 * @type {Attempt[]}
 */
let attempts = [];
let turn = 0, drawn = "";
/** @type {ReturnType<typeof setTimeout> | undefined} */
let next;
/** @type {Promise<Order[] | undefined>} */
let latest;

const keyOf = (/** @type {Order} */ order) => `${order.id} ${order.state}`;
const isOpen = (/** @type {Order} */ order) => order.state === "DECLINED" || order.state.endsWith("ING");
const wasReserved = (/** @type {Order} */ order) => marks.has(keyOf({ ...order, state: "DECLINED" }));

/** @param {Order} order */
export const isBeingPaid = (order) => order.state === "AUTHORIZING" || order.state === "CAPTURING";

/** Return the recent order with this id, if any. @param {string} id */
export const recentOrder = (id) => orders.find((order) => order.id === id);

/** Return the newest recent order for pet `id` that is open or paid, if any. @param {string} id */
export const recentOrderOf = (id) => orders.find((order) => (isOpen(order) || order.state === "PAID") && order.items.some((item) => item.petId === id));

/** Return the order whose pets are reserved for another card, if any. */
const recentDeclined = () => orders.find((order) => order.state === "DECLINED");

/** Return the orders for the banner: declined, being paid, or just finished and not yet seen. */
export const recentNews = () => orders.filter((order, i) => {
  if (order.state === "DECLINED" || isBeingPaid(order)) return true;
  if (marks.has(keyOf(order))) return false;
  const isLatest = i === 0 && serverNow() - Number(order.createdAtMs) <= NEWS_MS;
  if (!order.state.startsWith("CANCEL")) return isLatest && order.state === "PAID";
  const isRegained = order.items.every(({ petId }) => cartHas(petId) || (recentOrderOf(petId) ?? order) !== order);
  return (isLatest || wasReserved(order)) && !isRegained;
});

function marksStore() {
  try {
    sessionStorage.setItem(MARKS, JSON.stringify([...marks]));
  } catch {
    // Storage is disabled, so the marks last only as long as the page.
  }
}

/** Mark an order's current state as seen, so the banner omits the order if it has finished. @param {Order} order */
export function recentSeen(order) {
  marks.add(keyOf(order));
  marksStore();
}

// -- the banner --------------------------------------------------------------------

/** Return a countdown such as " (1:20 left)" for an order that waits for another card. @param {Order} order */
export function countdown(order) {
  const timer = element("span", { role: "timer", ariaLive: "off" });
  const tick = () => {
    const left = Math.floor((Number(order.payUntilMs) - serverNow()) / 1000);
    timer.textContent = left > 0 ? ` (${Math.floor(left / 60)}:${String(left % 60).padStart(2, "0")} left)` : " (about to expire)";
    setTimeout(() => timer.isConnected && tick(), 1000);
  };
  tick();
  return timer;
}

/** @param {{name: string}[]} pets */
const unknown = (pets) => `We’re confirming your payment for ${names(pets)}.`;

/** @param {() => void} forget */
function hideButton(forget) {
  const button = element("button", { className: "plain", ariaLabel: "Dismiss" }, icon("cross"));
  button.addEventListener("click", () => {
    forget();
    recentDraw();
    one(document, "#main", HTMLElement).focus();
  });
  return button;
}

/** @param {Attempt} attempt @param {Attempt["pets"]} pets the attempt's pets that no order covers */
function attemptLine(attempt, pets) {
  if (attempt.state === "asking") return element("p", {}, unknown(pets));
  const [text, screen, label] = attempt.state === "refused"
    ? [`Your purchase of ${names(pets)} didn’t go through. You weren’t charged.`, "checkout", "View cart"]
    : [`We couldn’t confirm whether you were charged for ${names(pets)}.`, "orders", "Check your orders"];
  return element("p", {}, element("span", {}, text), element("a", { className: "button tiny", href: address(screen) }, label),
    hideButton(() => (attempts = attempts.filter((other) => other !== attempt))));
}

/** Build the line for pets that were lost from the cart. @param {import("./cart.js").Lost[]} pets */
function lostLine(pets) {
  const held = pets.filter(({ status }) => status === "RESERVED"), back = pets.filter(({ status }) => status === "AVAILABLE");
  const gone = pets.filter((pet) => isGone(pet) && !held.includes(pet) && !back.includes(pet));
  const surplus = pets.filter(({ reason }) => reason === "CART_FULL"), unsaved = pets.filter(({ reason }) => reason === "STORE_FULL");
  /** Older pages and carts stored no names. @param {typeof pets} some */
  const who = (some) => (some.every(({ name }) => name) ? names(some) : `${some.length} of the pets you chose`);
  /** @param {typeof pets} some */
  const whoIs = (some) => `${who(some)} ${some.length > 1 ? "are" : "is"}`;
  const text = [gone.length && `Sorry, ${whoIs(gone)} no longer available.`,
    held.length && `Sorry, ${whoIs(held)} reserved for another order, and no longer in your cart.`,
    back.length && `${whoIs(back)} on sale again, but no longer in your cart.`,
    surplus.length && `Your cart was full, so we couldn’t add ${who(surplus)}.`,
    unsaved.length && `We couldn’t save ${who(unsaved)} in your cart. Please try again later.`].filter(Boolean).join(" ");
  const links = back.map((pet) => element("a", { className: "button tiny", href: address("pet", { id: pet.id }) }, `View ${names([pet])}`));
  return element("p", {}, element("span", { role: "alert" }, text), ...links, hideButton(() => cartLostForget(pets)));
}

/** Build an order's line in the banner: its state, and a link to the next step. @param {Order} order */
function line(order) {
  const who = `${names(order.items)} ${order.items.length > 1 ? "are" : "is"}`, text = element("span");
  const link = element("a", { className: "button tiny", href: address("order", { id: order.id }) }, "View order");
  if (isBeingPaid(order)) return element("p", {}, element("span", {}, unknown(order.items)), link);
  if (order.state === "DECLINED") {
    text.append(`Your card was declined. ${who} reserved for you`, countdown(order), ".");
    return element("p", {}, text, element("a", { className: "button tiny main", href: address("checkout", { order: order.id }) }, "Pay now"));
  }
  text.append(order.state === "PAID" ? `${who} yours.`
    : order.state === "CANCELLING" ? `We’re cancelling your order for ${names(order.items)}. ${MONEY_BACK}`
      : wasReserved(order) ? `Your reservation for ${names(order.items)} has ended. You weren’t charged.`
        : `Your order for ${names(order.items)} was cancelled. You weren’t charged.`);
  if (order.state === "PAID") link.textContent = "View receipt";
  return element("p", { className: order.state.toLowerCase() }, text, link, hideButton(() => recentSeen(order)));
}

/** Draw the cart's count and the banner, which omits the orders and pets that the screen lists in its data-about attribute. */
export function recentDraw() {
  write(document, "#count", String(cartSize() || (recentDeclined()?.items.length ?? 0))); // an empty cart leads to that order
  const about = document.querySelector("#main [data-about]")?.getAttribute("data-about")?.split(" ") ?? [];
  const news = recentNews().filter((order) => !about.includes(order.id) && !order.items.some((item) => about.includes(item.petId)));
  attempts = attempts.filter(({ pets, state }) => state === "asking" || !pets.every(({ id }) => recentOrderOf(id)));
  const own = attempts.flatMap((attempt) => {
    const pets = attempt.pets.filter(({ id }) => !recentOrderOf(id) && !(attempt.state === "asking" && about.includes(id)));
    return pets.length ? [{ attempt, pets }] : [];
  });
  const lost = cartLost().filter(({ id }) => !recentOrderOf(id));
  const now = JSON.stringify([lost, news.map(keyOf), own]);
  if (now === drawn) return; // a redraw would lose the focus, and make screen readers speak
  drawn = now;
  const banner = one(document, "#recent", HTMLElement), hadFocus = banner.contains(document.activeElement);
  banner.replaceChildren(...(lost.length ? [lostLine(lost)] : []),
    ...own.map(({ attempt, pets }) => attemptLine(attempt, pets)), ...news.map(line));
  if (hadFocus) one(document, "#main", HTMLElement).focus({ preventScroll: true });
}

// -- staying up to date ------------------------------------------------------------

function isSent() {
  try {
    return Math.abs(Date.now() - Number(localStorage.getItem(SENT))) < SENT_MS;
  } catch {
    return false;
  }
}

/**
 * Record in localStorage that a Checkout was sent or has ended, for other tabs and for reloads.
 * @param {boolean} sent
 */
export function recentSent(sent) {
  try {
    localStorage.setItem(SENT, String(Date.now()));
    if (!sent) localStorage.removeItem(SENT);
  } catch {
    // Storage is disabled, so other tabs see the order only when they next read the orders.
  }
}

/**
 * Set a purchase's line in the banner. It replaces earlier results for the same pets.
 * @param {Attempt["pets"]} pets  the same array for each call about one purchase
 * @param {Attempt["state"]} [state]  omit to remove the line
 */
export function recentAttempt(pets, state) {
  const isOutdated = (/** @type {Attempt} */ other) => other.state !== "asking" && other.pets.some((pet) => pets.some(({ id }) => id === pet.id));
  attempts = attempts.filter((other) => other.pets !== pets && !isOutdated(other));
  if (state) attempts.push({ pets, state });
  recentDraw();
}

/**
 * Read the orders now, and keep polling while any is open.
 * @returns {Promise<Order[] | undefined>} undefined if the call fails
 */
export const recentRead = () => (latest = read());

/** @returns {Promise<Order[] | undefined>} */
async function read() {
  const mine = ++turn, session = sessionOf(), sent = isSent();
  clearTimeout(next);
  if (!session) return [];
  /** @type {Order[] | undefined} */
  let found;
  try {
    found = (await call("ListOrders", { pageSize: 10 }, NO_CLICK)).orders ?? [];
  } catch {
    // The next poll tries again.
  }
  if (mine !== turn) return latest; // a later read has begun, or the session has ended
  if (!found || sent || found.some(isOpen)) next = setTimeout(recentRead, POLL_MS);
  if (!found) return undefined;
  if (found[0]?.id !== orders[0]?.id) cartRead(NO_CLICK).catch(() => {}); // a new order may have emptied the cart
  orders = found;
  for (const order of orders) if (order.state === "DECLINED") recentSeen(order); // so that its end is reported
  cartLostForget(cartLost().filter(({ id }) => recentOrderOf(id))); // the customer's own order has them
  recentDraw();
  for (const at of document.querySelectorAll("[data-orders]")) at.dispatchEvent(new Event("orders"));
  return found;
}

/** Forget all orders and attempts, and stop polling, when the session ends. */
export function recentForget() {
  turn++;
  latest = Promise.resolve([]);
  clearTimeout(next);
  orders = [];
  marks.clear();
  marksStore();
  attempts = [];
  recentDraw();
}

/** Read the orders and the lost pets again, for a new screen or a tab that was hidden. */
export function recentRefresh() {
  void recentRead();
  void cartLostCheck(cartLost());
}

/** Poll the lost pets that are reserved or on sale, as their status may change at any moment. */
async function lostPoll() {
  if (!document.hidden) await cartLostCheck(cartLost().filter(({ status }) => status && status !== "SOLD"));
  setTimeout(lostPoll, LOST_POLL_MS);
}

/** Follow purchases made in other tabs, on other devices while this one was hidden, and of lost pets. */
export function recentOpen() {
  addEventListener("storage", (event) => event.key === SENT && void recentRead());
  document.addEventListener("visibilitychange", () => !document.hidden && recentRefresh());
  setTimeout(lostPoll, LOST_POLL_MS);
}

/**
 * Call `fn` after each successful read of the orders, while `at` is on the page.
 * @param {HTMLElement} at @param {() => void} fn
 */
export function recentFollow(at, fn) {
  at.dataset.orders = "";
  at.addEventListener("orders", fn);
}
