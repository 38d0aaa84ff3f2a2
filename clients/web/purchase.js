// One purchase: a Checkout call that can be retried safely until its result is known.
//
// The card is kept only in the page's memory. If the shop dies during a purchase, the page repeats
// the call every two seconds. After a reload it can't, so the shop cancels that order and charges
// nothing. If the cart holds other pets by then, the page stops repeating the call and only reads
// the orders.
import { call, CallError, isFull, sessionOf } from "./api.js";
import { cartRead } from "./cart.js";
import { clickLatest, NO_CLICK } from "./clicks.js";
import { isBeingPaid, recentOrderOf, recentRead, recentSent } from "./recent.js";

/** @typedef {import("./api.js").Order} Order */
/** @typedef {{card: object, total?: import("./api.js").Money, orderId?: string}} Wish */
/**
 * A purchase's result. `order` is set if it is paid or was looked up, `refusal` if this call charged nothing,
 * and neither if the result is still unknown. `again` retries.
 * @typedef {{order?: Order, refusal?: CallError, again: () => Promise<End>}} End
 */

/** Codes that leave a purchase's result unknown; those in OFTEN_OPEN only if the error has no reason. */
const OPEN = ["unavailable", "deadline_exceeded", "canceled", "unknown", "internal"], OFTEN_OPEN = ["aborted", "resource_exhausted"];

/** Copies of the constants in rpcrt/text/service_phrases.h and phrases.h. */
const SAYS_MAY_BE_DONE = "may have been done", SAYS_UNKNOWN_FIELD = "unknown field";

/** @param {CallError} error */
const isOpen = ({ code, reason }) => OPEN.includes(code) || (OFTEN_OPEN.includes(code) && !reason);

/** Return true if the store was too full to create the order, so nothing was charged. @param {CallError} error */
async function isUnplaced(error) {
  if (!isFull(error) || error.message.includes(SAYS_MAY_BE_DONE)) return false;
  return (await recentRead())?.some(isBeingPaid) === false;
}

/** The number of reads without the order after which none can appear. With their pauses, they outlast a call. */
const MISSES_MAX = 8;

/**
 * Return true if the cart's pets differ from `ids`. An empty cart doesn't count: the order may have emptied
 * it.
 * @param {string[]} ids
 */
async function cartDiffers(ids) {
  const pets = ((await cartRead(NO_CLICK)).pets ?? []).filter((pet) => pet.status === "AVAILABLE" || ids.includes(pet.id));
  return pets.length > 0 && (pets.length !== ids.length || pets.some((pet) => !ids.includes(pet.id)));
}

/** @param {Wish} wish @param {string[]} ids of the pets that the customer has agreed to buy @returns {Promise<End>} */
export function pay(wish, ids) {
  // All retries share this key, so the shop charges once. (randomUUID() needs HTTPS or a loopback address.)
  const idempotencyKey = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  const session = sessionOf(), click = clickLatest();
  let tries = 0, misses = 0, differs = false, sendsIds = !wish.orderId;
  /** @param {Omit<End, "again">} end @returns {Promise<End>} */
  const ended = async (end) => {
    recentSent(false);
    await cartRead(click).catch(() => {}); // an order removes its pets from the cart
    void recentRead();
    return { ...end, again };
  };
  /** @returns {Promise<End>} */
  const lookUp = async () => {
    if (!await recentRead()) return { again };
    const order = recentOrderOf(ids[0]);
    if (order && ids.every((id) => recentOrderOf(id) === order)) return isBeingPaid(order) ? { again } : ended({ order });
    return ++misses < MISSES_MAX ? { again } : ended({ refusal: new CallError("aborted", "the cart has changed") });
  };
  /** @returns {Promise<End>} */
  const again = async () => {
    // If no earlier try has arrived, a shop that lacks petIds would sell whatever is in the cart by now.
    if (tries && !wish.orderId && !differs && sessionOf() === session) {
      try {
        differs = await cartDiffers(ids);
      } catch (error) {
        return error instanceof CallError && error.code === "unauthenticated" ? { refusal: error, again } : { again };
      }
    }
    // This card must never pay for the cart of the next user.
    if (sessionOf() !== session) return { refusal: new CallError("unauthenticated", "the session is over"), again };
    if (differs) return lookUp();
    recentSent(true);
    tries++;
    try {
      return await ended({ order: (await call("Checkout", { ...wish, idempotencyKey, petIds: sendsIds ? ids : undefined }, click)).order });
    } catch (error) {
      if (sendsIds && error instanceof CallError && error.code === "invalid_argument" && error.message.includes(`${SAYS_UNKNOWN_FIELD} "petIds"`)) {
        // This shop lacks petIds, as one that a student has written may. It didn't process this attempt.
        sendsIds = false;
        tries--;
        return again();
      }
      const refused = error instanceof CallError && (!isOpen(error) || (tries === 1 && await isUnplaced(error)));
      return refused ? ended({ refusal: error }) : { again };
    }
  };
  return again();
}
