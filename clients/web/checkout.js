// The checkout screen: pay for the cart, or for an order whose card was declined.
import { userHadSession, userName } from "./account.js";
import { call, failureText, isFull, sessionOf } from "./api.js";
import { cardFields, DECLINES } from "./card.js";
import { cartHas, cartLost, cartLostForget, cartPutBack, cartRead, cartRemove, cartSize } from "./cart.js";
import { endedUnseen, findingOut } from "./finding.js";
import { againButton, cancelledWhy, giveUpButton, keptFor, petsOf } from "./orders.js";
import { amount, complain, copy, element, icon, names, one, put, say, sum, write } from "./page.js";
import { pay } from "./purchase.js";
import { isBeingPaid, MONEY_BACK, recentAttempt, recentDraw, recentFollow, recentNews, recentOrder, recentOrderOf, recentRead, recentSeen, recentSent } from "./recent.js";
import { address, go, leaving } from "./routes.js";
import { trouble } from "./waiting.js";

/** @typedef {import("./api.js").Money} Money */
/** @typedef {import("./api.js").Order} Order */
/** @typedef {import("./page.js").Bought} Bought */

const NUMBERS = ["No", "One", "Two", "Three", "Four", "Five", "Six", "Seven", "Eight", "Nine", "Ten", "Eleven", "Twelve", "Thirteen", "Fourteen", "Fifteen", "Sixteen"];

/**
 * The purchase that the checkout shows.
 * @typedef {object} Wish
 * @property {Bought[]} pets
 * @property {Money} [total]
 * @property {Order} [order]  an existing order, whose pets can't change
 */

/** Fetch the order `id`, or if `id` is "" the cart's available pets. @param {string} id @returns {Promise<Wish>} */
async function wanted(id) {
  if (id) {
    /** @type {Order} */
    const order = (await call("GetOrder", { orderId: id })).order;
    return { order, total: order.total, pets: petsOf(order) };
  }
  const cart = await cartRead(), gone = (cart.pets ?? []).filter((pet) => pet.status !== "AVAILABLE");
  if (gone.length || !cart.pets?.length) await recentRead(); // the customer's own order may hold the pets
  for (const pet of gone) if (!recentOrderOf(pet.id) && cartHas(pet.id)) await cartRemove(pet, "PET_NOT_AVAILABLE");
  return { total: cart.total, pets: (cart.pets ?? []).filter((pet) => pet.status === "AVAILABLE") };
}

/**
 * Build the button that removes a pet.
 * @param {Bought} pet @param {"cart" | "order"} from @param {(pet: Bought) => Promise<void>} drop
 */
function dropButton(pet, from, drop) {
  const button = element("button", { className: "plain", value: pet.id, ariaLabel: `Remove ${pet.name} from ${from}` }, icon("cross"));
  button.addEventListener("click", () => {
    drop(pet).catch((error) => say(failureText(error)));
  });
  return button;
}

/**
 * Cancel an order, unless another tab or device has paid it meanwhile, as that would return its pets.
 * @param {string} orderId @returns {Promise<boolean>} true if the order is cancelled
 */
async function declinedCancel(orderId) {
  if (!/^(DECLINED|CANCEL)/.test((await call("GetOrder", { orderId })).order.state)) return false;
  const { order } = await call("CancelOrder", { orderId });
  recentSent(false); // for other tabs
  await recentRead();
  return order.state === "CANCELLED";
}

/**
 * Replace the content of `side`. If a pet's button had the focus, give it to that pet again, or else to its neighbour.
 * @param {HTMLElement} side @param {...HTMLElement} children
 */
function basketFill(side, ...children) {
  const buttons = () => [...side.querySelectorAll("button")].filter((button) => button.value);
  const before = buttons(), at = before.findIndex((button) => button === document.activeElement);
  side.replaceChildren(...children);
  if (at < 0) return;
  const now = buttons();
  (now.find((button) => button.value === before[at]?.value) ?? now[at] ?? now.at(-1))?.focus();
}

/**
 * Build the empty cart's screen. It redirects to the order that has emptied the cart, or else to an unpaid one.
 * @param {Bought[]} [shown]  the pets that the checkout showed until now
 * @param {string} [notice]
 */
function empty(shown = [], notice) {
  const root = trouble("Your cart is empty.", notice || "We save your cart between visits, but pets aren’t reserved until you check out.",
    [element("a", { className: "button main", href: "./" }, "Browse pets")]);
  const gone = leaving();
  const onward = () => {
    const order = shown.map(({ id }) => recentOrderOf(id)).find(Boolean) ?? recentNews().find((news) => news.state === "DECLINED" || isBeingPaid(news));
    if (order && !gone()) go(address("order", { id: order.id }), true);
  };
  recentFollow(root, onward);
  queueMicrotask(onward);
  return root;
}

/** Replace the card form for visitors, who have to register or log in first. @param {HTMLElement} root */
function askForName(root) {
  const known = userHadSession();
  /** @param {string} className @param {string} screen @param {string} text */
  const link = (className, screen, text) => element("a", { className, href: address(screen, { next: address("checkout") }) }, text);
  const links = known ? [link("button main", "login", "Log in to pay"), link("button", "register", "Register")]
    : [link("button main", "register", "Register to pay"), link("button", "login", "Log in")];
  one(root, "form", HTMLElement).replaceWith(element("div", { className: "pay" },
    element("p", {}, known ? "Log in again to check out." : "Choose a username and a password to check out.", " We’ll keep your cart."),
    element("p", { className: "tools" }, ...links)));
}

/** @param {URLSearchParams} query "order": an order whose card was declined */
export async function checkoutScreen(query) {
  let wish = await wanted(query.get("order") ?? "");
  if (wish.order && wish.order.state !== "DECLINED") {
    go(address("order", { id: wish.order.id }), true);
    return element("div");
  }
  if (!wish.pets.length) return empty();
  const root = copy("checkout"), side = one(root, ".basket", HTMLElement), gone = leaving();
  const form = one(root, "form", HTMLFormElement), card = cardFields(form), fault = one(form, "#pay-error", HTMLElement);
  const button = one(form, ".main", HTMLButtonElement);
  let busy = false, turn = 0;

  /** @param {string} [notice] a message about a change */
  function draw(notice = "") {
    const { order, pets, total } = wish, over = order?.state.startsWith("CANCEL");
    write(root, "h1", over ? `Your reservation for ${names(pets)} has ended.` : pets.length > 1 ? `${NUMBERS[pets.length]} pets are ready to go home.` : `${names(pets)} is ready to go home.`);
    const text = order && over ? `${cancelledWhy(order) || "This order is no longer open."} ${MONEY_BACK}` : notice;
    const hadFocus = root.contains(document.activeElement);
    const tool = (/** @type {Bought} */ pet) => (order ? dropButton(pet, "order", () => orderDrop(order, pet)) : dropButton(pet, "cart", cartRemove));
    basketFill(side, element("p", { className: "notice", role: "alert", hidden: !text }, text), sum(pets, total, over ? undefined : tool));
    side.ariaLabel = order ? "Your order" : "Your cart";
    if (order) {
      side.append(...(over ? [againButton(pets, () => refresh())] : [keptFor(order), giveUpButton(order)]));
      recentSeen(order);
    }
    root.dataset.about = pets.map((pet) => pet.id).join(" ");
    recentDraw();
    if (!busy) button.textContent = `Pay ${amount(total)}`;
    button.disabled = Boolean(over);
    const now = document.activeElement;
    if (hadFocus && (!root.contains(now) || now?.matches(":disabled"))) one(root, "h1", HTMLElement).focus();
  }

  /**
   * Remove a pet from a declined order. An order's pets can't change, so cancel it and put the others back into the cart.
   * @param {Order} order @param {Bought} pet
   */
  async function orderDrop(order, pet) {
    if (busy) return;
    busy = true;
    try {
      if (await declinedCancel(order.id)) {
        await cartPutBack(petsOf(order).filter(({ id }) => id !== pet.id));
        recentSeen({ ...order, state: "CANCELLED" });
        await refresh("", `We’ve removed ${names([pet])} and cancelled the order. You weren’t charged. Pets in your cart aren’t reserved.`);
      } else {
        await refresh(order.id);
      }
    } finally {
      busy = false;
      button.textContent = `Pay ${amount(wish.total)}`;
      if (wish.order) void recentRead(); // the order may be cancelled although a call failed
    }
  }

  /**
   * Fetch and draw the purchase again, keeping the typed card.
   * @param {string} [id] of an order @param {string} [notice]
   */
  async function refresh(id, notice) {
    const mine = ++turn, now = await wanted(id ?? "");
    if (gone() || mine !== turn) return;
    const before = wish;
    wish = now;
    if (before.order && now.order?.state !== "DECLINED") { // the errors were about that order's card
      card.wrong.number("");
      card.wrong.expiry("");
      if (!now.order) complain(fault, "");
    }
    history.replaceState(null, "", address("checkout", id ? { order: id } : {}));
    if (wish.order && wish.order.state !== "DECLINED" && !wish.order.state.startsWith("CANCEL")) go(address("order", { id: wish.order.id }), true);
    else if (wish.pets.length) draw(notice);
    else put(empty(before.pets, notice));
  }

  side.addEventListener("cart", () => { // this or another tab changed the cart
    if (!wish.order && !busy && (cartSize() !== wish.pets.length || !wish.pets.every((pet) => cartHas(pet.id)))) void refresh().catch(() => {});
  });
  recentFollow(side, () => { // the order may have expired, or been paid or cancelled elsewhere
    const { order } = wish;
    if (order?.state !== "DECLINED" || busy || (recentOrder(order.id) ?? order).state === "DECLINED") return;
    void refresh(order.id).catch(() => {});
  });
  draw();
  if (!userName()) {
    askForName(root);
    return root;
  }

  /** Show an error below the button, where a small window may end. @param {string} text */
  function fail(text) {
    complain(fault, text);
    fault.scrollIntoView({ block: "nearest" });
  }

  /** Show why the card was declined, and return the field at fault, if any. @param {string} reason */
  function declineShow(reason) {
    const [field, text] = DECLINES[reason] ?? ["", "Your card was declined, and you weren’t charged. Please use another card."];
    if (field === "number" || field === "expiry") card.wrong[field](text);
    else complain(fault, text);
    return field;
  }

  /** @param {import("./api.js").CallError} error */
  async function refused(error) {
    const { code, reason, metadata } = error;
    if (code === "unauthenticated") {
      go(address("checkout"), true);
      say("Your session has expired, and you weren’t charged. Please log in again.");
    } else if (["PET_NOT_AVAILABLE", "TOTAL_CHANGED", "CART_CHANGED", "CART_EMPTY"].includes(reason)) {
      await refresh("", reason === "TOTAL_CHANGED" ? `A price has changed. You weren’t charged. The total was ${amount(wish.total)}.`
        : "Your cart has changed. You weren’t charged.");
    } else if (wish.order && (reason === "ORDER_NOT_DECLINED" || reason === "ORDER_CANCELLED")) {
      await refresh(wish.order.id, "This order has expired. You weren’t charged.");
    } else if (isFull(error)) {
      fail("We can’t take new orders right now. You weren’t charged.");
    } else if (reason === "PAYMENT_NOT_POSSIBLE" || !metadata.order_id) {
      if (!wish.order) await cartPutBack(wish.pets); // the order had removed them from the cart
      fail("We can’t take card payments right now. You weren’t charged.");
    } else {
      await refresh(metadata.order_id);
      if (wish.order?.state !== "DECLINED") return;
      const field = declineShow(reason);
      if (field) card.focus(field);
      (field ? button : fault).scrollIntoView({ block: "nearest" }); // the error has pushed it down
    }
  }

  if (wish.order) declineShow(wish.order.declineReason ?? "");

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (busy) return;
    complain(fault, "");
    const read = card.read();
    if (!read) return;
    busy = true;
    button.ariaBusy = "true";
    button.textContent = "Processing payment…";
    try {
      const { pets, total, order } = wish, session = sessionOf();
      recentAttempt(pets); // clear the banner's earlier result for these pets
      cartLostForget(cartLost()); // the customer has agreed to the cart as it is
      const end = await pay({ card: read, total, orderId: order?.id }, pets.map((pet) => pet.id));
      if (!end.order && !end.refusal) {
        if (gone() && session !== sessionOf()) return; // logged out
        const finding = findingOut(end.again, pets, total, true);
        if (!gone()) put(finding);
      } else if (gone()) {
        if (session === sessionOf()) endedUnseen(pets, end);
      } else if (end.order) {
        go(address("order", { id: end.order.id }), true);
      } else if (end.refusal) {
        await refused(end.refusal);
      }
    } catch {
      say("We can’t reach the shop. Please check your orders before you try again.");
    } finally {
      busy = false;
      button.ariaBusy = null;
      button.textContent = `Pay ${amount(wish.total)}`;
    }
  });
  return root;
}
