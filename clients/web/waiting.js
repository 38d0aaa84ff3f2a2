// The busy indicator, the error box and the retry loop that all screens use while calling the shop.
import { CallError } from "./api.js";
import { copy, element, one, say, unsay, write } from "./page.js";
import { drawnElement } from "./pets.js";

/**
 * Build a box that replaces missing content, with a title, an explanation and actions.
 * @param {string} title
 * @param {string} text
 * @param {HTMLElement[]} ways     links or buttons for the next step
 * @param {"h1" | "h2"} [level]  "h1" on a screen of its own
 */
export function trouble(title, text, ways, level = "h1") {
  const root = copy("trouble");
  one(root, ".pet", HTMLElement).append(drawnElement("unknown", "box-9"));
  write(root, "p", text).before(element(level, { tabIndex: -1 }, title));
  one(root, ".tools", HTMLElement).append(...ways);
  return root;
}

/** Error codes that a retry can't change. */
const FINAL = ["unauthenticated", "not_found", "invalid_argument"];
/** The headline and text for each error code; "" is the default. @type {Record<string, [string, string]>} */
const FAULTS = {
  permission_denied: ["The shop isn’t set up for this address.", `If you run the shop, start it with --http-origin ${location.origin}`],
  "": ["We can’t reach the shop.", "Your orders are safe. This page retries automatically every few seconds."],
};
/** The wait after which the page shows the SLOW message. */
const SLOW_MS = 2000;
const AGAIN_MS = 3000;
const SLOW = "This is taking longer than usual…";

let waits = 0;

/**
 * Run `work` with the page marked as busy. style.css shows a progress line after 0.3 s.
 * @template T
 * @param {() => Promise<T>} work
 */
async function busy(work) {
  const main = one(document, "#main", HTMLElement), slow = setTimeout(() => say(SLOW, 60000), SLOW_MS);
  waits++;
  main.ariaBusy = "true";
  try {
    return await work();
  } finally {
    clearTimeout(slow);
    unsay(SLOW);
    if (!--waits) main.ariaBusy = "false";
  }
}

/**
 * Call `ask` until it succeeds, and return its result. An error with a code in FINAL is thrown.
 * @template T
 * @param {() => Promise<T>} ask
 * @param {(box: HTMLElement) => void} fail  shows the error box, after the first failure
 * @param {() => boolean} gone  true stops the retries, and leaves the promise pending for ever
 * @param {"h1" | "h2"} [level]  of the box's headline
 * @returns {Promise<T>}
 */
export async function answer(ask, fail, gone, level = "h1") {
  const button = element("button", { className: "button main" }, "Try again");
  let fault;
  while (!gone()) {
    try {
      return await busy(ask);
    } catch (error) {
      const code = error instanceof CallError ? error.code : "";
      if (FINAL.includes(code)) throw error;
      if (!fault && !gone()) {
        fault = FAULTS[code] ?? FAULTS[""];
        fail(trouble(...fault, [button], level));
      }
    }
    await new Promise((resolve) => {
      button.addEventListener("click", resolve, { once: true });
      setTimeout(resolve, AGAIN_MS);
    });
  }
  return new Promise(() => {});
}
