// The list of states that the latest order went through in the store.
import { element, write } from "../page.js";

/** @typedef {import("./launcher.js").Step} Step */

/** For each order state: its description, given the pets' names, and the next state with its condition. */
/** @type {Record<string, {means: (pets: string) => string, next?: [string, string]}>} */
const STATES = {
  AUTHORIZING: { means: (pets) => `Reserved: ${pets}`, next: ["Paid", "if the card is accepted"] },
  DECLINED: { means: () => "Reserved for a while", next: ["Authorizing", "if the customer tries another card"] },
  CAPTURING: { means: () => "Collecting the money", next: ["Paid", "when the payment service confirms"] },
  PAID: { means: (pets) => `Sold: ${pets}`, next: ["Refunding", "if the pets are returned"] },
  CANCELLING: { means: () => "Undoing any charge or hold", next: ["Cancelled", "when the payment service confirms"] },
  CANCELLED: { means: (pets) => `Back on sale: ${pets}` },
  REFUNDING: { means: () => "Returning the money", next: ["Refunded", "when the payment service confirms"] },
  REFUNDED: { means: (pets) => `Back on sale: ${pets}` },
};

/** The steps of the shown order, without consecutive repeats of a state. @type {Step[]} */
let shown = [];

/** Format a Unix time: "21:04:07.121". @param {string | number} ms */
const clock = (ms) => new Date(Number(ms)).toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3 });

/** @param {string} state "AUTHORIZING" */
const title = (state) => state.charAt(0) + state.slice(1).toLowerCase();

/** @param {Step[]} steps */
export function stepsShow(steps) {
  for (const step of steps) {
    if (step.order !== shown[0]?.order) shown = [];
    if (step.state !== shown.at(-1)?.state) shown.push(step);
  }
  if (steps.length) draw();
}

function draw() {
  const section = /** @type {HTMLElement} */ (document.querySelector("#steps")), next = STATES[shown.at(-1)?.state ?? ""]?.next;
  write(section, ".mono", shown[0]?.order ?? "");
  section.querySelector(".steps")?.replaceChildren(
    ...shown.map((step, i) => element("li", { className: i === shown.length - 1 ? "now" : "" },
      element("b", {}, title(step.state)), " ", clock(step.timeMs), " ",
      element("span", { className: "soft" }, STATES[step.state]?.means(step.pets ?? "") ?? ""))),
    ...(next ? [element("li", { className: "next" }, element("b", {}, next[0]), " ", next[1])] : []));
  section.hidden = false;
}
