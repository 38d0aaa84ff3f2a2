// The screen "We’re confirming your payment", for a payment whose result is unknown. It polls for the result.
import { call, CallError, sessionOf } from "./api.js";
import { amount, copy, element, names, one, sum, write } from "./page.js";
import { MONEY_BACK, recentAttempt, recentSeen } from "./recent.js";
import { address, go, leaving } from "./routes.js";

/** @typedef {import("./api.js").Money} Money */
/** @typedef {import("./purchase.js").End} End */
/** @typedef {import("./page.js").Bought} Bought */

/**
 * Delays between attempts, in seconds; the last is repeated. A restarted shop cancels
 * an order unless it is repeated within --rescue-after-ms, which is 5 s by default.
 */
const PAUSES_S = [1, 2];
/** The maximum number of lines in the screen's log of attempts. */
const LINES_MAX = 5;
/** The maximum number of retries after the customer has left the screen. */
const UNSEEN_MAX = 60;

/**
 * Fetch an order. The result lacks `order` while the order is in progress, or if the call fails.
 * @param {string} id @returns {Promise<End>}
 */
async function ask(id) {
  const again = () => ask(id);
  try {
    const { order } = await call("GetOrder", { orderId: id });
    return { again, order: order.state.endsWith("ING") ? undefined : order };
  } catch (error) {
    return { again, refusal: error instanceof CallError && error.code === "unauthenticated" ? error : undefined };
  }
}

/**
 * Update the banner for a purchase that ended after the customer left its screen. Without an order, it needs
 * its own line.
 * @param {Bought[]} pets
 * @param {End} [end]  omitted if the page gave up
 */
export function endedUnseen(pets, end) {
  if (!end || end.refusal?.code === "unauthenticated") recentAttempt(pets, "unknown");
  else recentAttempt(pets, end.order || end.refusal?.metadata.order_id ? undefined : "refused");
}

/**
 * Build the screen, and poll until the payment's result is known.
 * @param {() => Promise<End>} again  makes one more attempt
 * @param {Bought[]} pets
 * @param {Money | undefined} total
 * @param {boolean} paying  true if `again` sends the card, and so must continue after the screen is left
 */
export function findingOut(again, pets, total, paying) {
  const root = copy("finding"), log = one(root, ".asked", HTMLElement), heading = one(root, "h1", HTMLElement);
  const session = sessionOf(), left = leaving(), gone = () => left() || !root.isConnected;
  root.dataset.about = pets.map((pet) => pet.id).join(" ");
  one(root, ".slip", HTMLElement).append(sum(pets, total),
    element("p", { className: "soft meanwhile" }, "As soon as we receive your order, these pets are reserved for you."));

  /** @param {string} text */
  const note = (text) => {
    const line = element("span", {}, text);
    log.append(element("li", {}, element("span", { className: "soft" }, new Date().toLocaleTimeString("en-GB")), line));
    if (log.children.length > LINES_MAX) log.children[1]?.remove();
    return line;
  };

  /** @param {End} end */
  const tell = (end) => {
    if (end.refusal?.code === "unauthenticated") { // an earlier attempt may have succeeded
      heading.textContent = "Log in again to check your order.";
      write(root, "[data-at=advice]", "Your session expired before we could confirm the payment. You’ll find the result under ")
        .append(element("a", { href: address("orders") }, "Your orders"));
      return;
    }
    const paid = end.order?.state === "PAID", id = end.order?.id ?? end.refusal?.metadata.order_id;
    if (end.order && !paid) { // the order's screen explains its state
      go(address("order", { id: end.order.id }), true);
      return;
    }
    if (end.order) recentSeen(end.order);
    root.classList.replace("asking", paid ? "took" : "left");
    heading.textContent = paid ? `Payment confirmed. ${names(pets)} ${pets.length > 1 ? "are" : "is"} yours.`
      : `The payment didn’t go through. ${end.refusal?.reason === "ORDER_CANCELLED" ? MONEY_BACK : "You weren’t charged."}`;
    const again = end.refusal && id && !["ORDER_CANCELLED", "PAYMENT_NOT_POSSIBLE"].includes(end.refusal.reason);
    const to = again ? address("checkout", { order: id }) : id ? address("order", { id }) : address("orders");
    const text = again ? "Pay with another card" : paid ? "View receipt" : "View order";
    write(root, "[data-at=advice]", "").append(element("a", { className: "button main", href: to }, text));
  };

  /** @returns {Promise<End | undefined>} undefined if polling stopped after the screen was left */
  const askOn = async () => {
    for (let tries = 0, unseen = 0; unseen < UNSEEN_MAX; tries++) {
      const line = note("");
      for (let rest = PAUSES_S[Math.min(tries, PAUSES_S.length - 1)]; rest > 0; rest--) {
        line.textContent = `Checking again in ${rest} s.`;
        await new Promise((resolve) => setTimeout(resolve, 1000));
      }
      if (gone() && !paying) break;
      if (gone()) unseen++;
      line.textContent = "Checking…";
      const end = await again();
      line.textContent = `Checked again: ${end.order || end.refusal ? "response received" : "no response"}.`;
      if (end.order || end.refusal) return end;
    }
    return undefined;
  };

  note(`Payment of ${amount(total)} sent: no confirmation yet.`);
  if (paying) recentAttempt(pets, "asking");
  void askOn().then((end) => {
    if (paying && gone() && session === sessionOf()) endedUnseen(pets, end);
    else if (paying) recentAttempt(pets);
    if (end && !gone()) tell(end);
  });
  return root;
}

/** Build the confirmation screen for a payment that this page didn't start. @param {import("./api.js").Order} order */
export function findingOutOrder(order) {
  return findingOut(() => ask(order.id), order.items.map((item) => ({ ...item, id: item.petId })), order.total, false);
}
