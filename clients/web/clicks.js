// Links the shop's calls to the clicks that caused them, for the control panel. A click is identified by its
// Unix time in milliseconds. That time ends the trace id of each of its calls, so every service logs it.

/** The click of a call that no click caused, such as a poll. */
export const NO_CLICK = 0;
/** The digits before the click in a trace id, which distinguish that id from a random one. */
const MARK = "c11cc11c";

/** True in the control panel's frame. Anywhere else, the server alone decides which calls to trace. */
let traced = false;
let latest = NO_CLICK;

export const clickLatest = () => latest;

function begin() {
  latest = Date.now();
}

/** Start recording clicks, if this page is in the control panel. Typing, Enter and Back count too. */
export function clicksOpen() {
  traced = parent !== window && window.name === "traced-shop";
  if (!traced) return;
  addEventListener("click", ({ target }) => {
    if (!(target instanceof Element && target.closest("a, button"))) return;
    begin();
    parent.postMessage(latest, "*"); // a click without calls is in no log
  }, { capture: true });
  addEventListener("keydown", ({ key }) => key === "Enter" && begin(), { capture: true });
  for (const type of ["input", "popstate"]) addEventListener(type, begin, { capture: true });
}

/** Return the metadata that starts a trace for one call. @param {number} click @returns {Record<string, string>} */
export function clickMetadata(click) {
  if (!traced) return {};
  const random = [...crypto.getRandomValues(new Uint8Array(14))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  return { traceparent: `00-${random.slice(0, 12)}${MARK}${click.toString(16).padStart(12, "0")}-${random.slice(12)}-01` };
}

/** Return the click in a trace id, or undefined for another client's trace. @param {string} trace */
export const clickIn = (trace) => (trace.startsWith(MARK, 12) ? Number.parseInt(trace.slice(-12), 16) : undefined);
