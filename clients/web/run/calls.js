// The waterfall chart of one click in the shop: the browser's calls, and below each the calls that the shop made
// to serve it.
import { clickIn, NO_CLICK } from "../clicks.js";
import { element, icon, one, write } from "../page.js";

/** @typedef {import("./launcher.js").Call} Call */
/**
 * A line of the waterfall: one call, or consecutive calls with the same method and code.
 * @typedef {{service: string, method: string, code: string, fromUs: number, toUs: number, times: number, acted?: Call}} Line
 */
/**
 * A finished call from the browser to the shop.
 * @typedef {{method: string, code: string, ms: number, endMs: number, lost: boolean, unreached: boolean}} Click
 */

/** The number of past clicks that can be viewed. */
const CLICKS_MAX = 10;
/** The number of traces kept, since the calls of different traces arrive interleaved. */
const TRACES_MAX = 20;
/** The number of traces kept for one click, which may be retried without end. */
const CLICK_TRACES_MAX = 20;
/** The shop's methods that belong to a purchase. */
const ACTS = ["Checkout", "CancelOrder", "AddToCart", "RemoveFromCart"];
/** The methods for browsing, which pages never poll. */
const BROWSING = ["ListPets", "GetPet"];
/** An AddToCart this soon after a failed Checkout is the page refilling the cart, and not a click. */
const AGAIN_US = 1000000;
/** Each service's label, as in the system diagram. @type {Record<string, string>} */
const PARTS = { petstore: "Shop", payment: "Payment", kv: "Store" };
/** Codes that mean a missing reply rather than a rejection. */
const SILENT = ["UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"];

/** @type {Map<string, Call[]>} */
const traces = new Map();
/** The last clicks, oldest first. @type {{ms: number, traces: Map<string, Call[]>}[]} */
let clicks = [];
/** The shown click, counted back from the latest (0). */
let back = 0;
/** When the last failed Checkout ended. */
let refusedUs = -AGAIN_US;

const start = (/** @type {Call} */ call) => Number(call.startUs);
const end = (/** @type {Call} */ call) => start(call) + Number(call.durationUs ?? 0);
const nameOf = (/** @type {Call} */ call) => call.method.split("/")[2] ?? "";
const serviceOf = (/** @type {Call} */ call) => call.method.split(/[/.]/)[1] ?? "";

/** Return the browser's call in a trace, or undefined until that call has ended. @param {Call[]} calls */
const rootOf = (calls) => calls.find((call) => call.served && call.method.startsWith("/petstore.v1.Petstore/"));

/** Return true if the shop made this call, as a client. @param {Call} call */
const isMade = (call) => !call.served && call.process === "petstored";

/** Return true if a trace, as received so far, belongs to a click that changes something. @param {Call[]} calls */
function isAct(calls) {
  const click = rootOf(calls);
  if (click && nameOf(click) === "AddToCart" && start(click) >= refusedUs && start(click) < refusedUs + AGAIN_US) return false;
  // A killed shop logs no Checkout. Its other payment calls also happen without a click, as when an order expires.
  const pays = (/** @type {Call} */ call) => serviceOf(call) === "payment" && ["Charge", "Authorize"].includes(nameOf(call));
  return click ? ACTS.includes(nameOf(click)) : calls.some(pays) && calls.some(isMade);
}

/**
 * Return true if a click failed because no payment call got a reply. A declined card gives the click the same
 * code.
 * @param {Call[]} calls
 */
function isUnreached(calls) {
  const paying = calls.filter((call) => isMade(call) && serviceOf(call) === "payment");
  return rootOf(calls)?.code === "FAILED_PRECONDITION" && paying.length > 0 && paying.every((call) => SILENT.includes(call.code));
}

/** Find the first call that succeeded at its server, but whose reply was lost. @param {Call[]} calls */
function lostIn(calls) {
  return calls.find((call) => !call.served && SILENT.includes(call.code) && calls.some((other) => other.served && other.parent === call.span && other.code === "OK"));
}

/**
 * Return the time of a trace's click, or NO_CLICK. Clients outside the panel don't mark their clicks, so each of
 * their calls that browses or buys counts as one.
 * @param {Call[]} calls
 * @param {boolean} replayed  ignore browsing, such as that of the import that filled the shop
 */
function clickTime(calls, replayed) {
  const root = rootOf(calls), counts = isAct(calls) || (root && !replayed && BROWSING.includes(nameOf(root)));
  return clickIn(calls[0].trace) ?? (counts ? start(root ?? calls[0]) / 1000 : NO_CLICK);
}

/** Find or add the click at a time. A click without calls is kept only while it is the latest. @param {number} ms */
function clickAt(ms) {
  const known = clicks.find((click) => click.ms === ms);
  if (known) return known;
  const added = { ms, traces: new Map() };
  clicks = [...clicks.filter((click) => click.traces.size > 0 || click.ms > ms), added].toSorted((a, b) => a.ms - b.ms).slice(-CLICKS_MAX);
  back = 0;
  return added;
}

/** Show a click that the shop's page has reported. Its calls, if any, arrive later. @param {number} ms */
export function callsClicked(ms) {
  clickAt(ms);
  draw();
}

/** Drop all but the last `max` traces. @param {Map<string, Call[]>} map @param {number} max */
function trim(map, max) {
  for (const trace of [...map.keys()].slice(0, -max)) map.delete(trace);
}

/**
 * Add calls to their traces, and redraw if a click's trace has changed.
 * @param {Call[]} calls
 * @param {boolean} [replayed]  true for calls from before the panel was opened
 * @returns {Click[]} the calls in ACTS that have ended with these calls
 */
export function callsTake(calls, replayed = false) {
  /** @type {Click[]} */
  const ended = [];
  let changed = false;
  for (const call of calls) {
    const owner = clicks.find((click) => click.traces.has(call.trace));
    const all = [...(owner?.traces ?? traces).get(call.trace) ?? [], call];
    traces.delete(call.trace); // re-inserting moves the trace to the end of the map
    traces.set(call.trace, all);
    if (call === rootOf(all) && nameOf(call) === "Checkout" && call.code !== "OK") refusedUs = end(call);
    const ms = owner?.ms ?? clickTime(all, replayed);
    if (ms !== NO_CLICK) {
      trim(clickAt(ms).traces.set(call.trace, all), CLICK_TRACES_MAX);
      changed = true;
    }
    if (call === rootOf(all) && isAct(all)) {
      ended.push({ method: nameOf(call), code: call.code, ms: Number(call.durationUs ?? 0) / 1000, endMs: end(call) / 1000, lost: Boolean(lostIn(all)), unreached: isUnreached(all) });
    }
  }
  trim(traces, TRACES_MAX);
  if (changed) draw();
  return ended;
}

/** @param {Call[]} calls @returns {Line[]} */
function linesOf(calls) {
  const click = rootOf(calls);
  // A caller that dies logs no span, so the server's span is used instead.
  const widowed = calls.filter((call) => call.served && call.parent && !calls.some((other) => other.span === call.parent));
  // Calls that start after the reply are omitted, since the customer didn't wait for them.
  const made = [...calls.filter(isMade), ...(click ? [] : widowed)].filter((call) => !click || start(call) <= end(click))
    .toSorted((a, b) => start(a) - start(b));
  /** @type {Line[]} */
  const lines = click ? [{ service: "petstore", method: nameOf(click), code: click.code, fromUs: start(click), toUs: end(click), times: 1 }] : [];
  for (const call of made) {
    const line = {
      service: serviceOf(call), method: nameOf(call), code: call.code, fromUs: start(call), toUs: end(call), times: 1,
      acted: call.code === "OK" ? undefined : calls.find((other) => other.served && other.parent === call.span),
    };
    const last = lines.at(-1);
    if (last && last.method === line.method && last.code === line.code && !last.acted && !line.acted) {
      last.toUs = Math.max(last.toUs, line.toUs);
      last.times++;
    } else {
      lines.push(line);
    }
  }
  if (lines[0] && isUnreached(calls)) lines[0].code = "UNREACHED";
  return lines;
}

/** Format a duration: "0.3 ms", "9 ms", "1.4 s". @param {number} us */
const time = (us) => (us < 50 ? "< 0.1 ms" : us < 999500 ? `${(us / 1000).toFixed(us < 950 ? 1 : 0)} ms` : `${(us / 1e6).toFixed(1)} s`);

/**
 * Create a bar. `from` and `to` are fractions of the width.
 * @param {string} className @param {number} from @param {number} to @param {number} inset pixels above and below
 */
function rect(className, from, to, inset) {
  const box = document.createElementNS("http://www.w3.org/2000/svg", "rect");
  const values = { class: className, x: `${from * 100}%`, y: inset, width: `${Math.max(to - from, .006) * 100}%`, height: 20 - 2 * inset, rx: 2 };
  for (const [name, value] of Object.entries(values)) box.setAttribute(name, String(value));
  return box;
}

/** @param {Line} line */
function codeOf({ code }) {
  if (code === "OK") return element("span", { className: "code" }, icon("tick"), "OK");
  const words = SILENT.includes(code) ? "no reply" : code === "FAILED_PRECONDITION" ? "rejected"
    : code === "UNREACHED" ? "unavailable" : code.toLowerCase().replaceAll("_", " ");
  return element("span", { className: "code error" }, icon("cross"), words);
}

const section = one(document, "#calls", HTMLElement);
const earlier = one(section, "#earlier", HTMLButtonElement), later = one(section, "#later", HTMLButtonElement);

/** Show an earlier or later click. @param {number} by clicks into the past */
function step(by) {
  back = Math.max(0, Math.min(back + by, clicks.length - 1));
  draw();
}
earlier.addEventListener("click", () => step(1));
later.addEventListener("click", () => step(-1));

/** Return true if a trace, as received so far, only reads. @param {Call[]} calls */
function isRead(calls) {
  const root = rootOf(calls);
  return root ? /^(Get|List)/.test(nameOf(root)) : !isAct(calls);
}

/**
 * Return a click's lines and their caption. If the click changes something, only the caption names its reads,
 * since they would crowd out the change.
 * @param {Call[][]} all  the click's traces
 */
function chartOf(all) {
  const reads = all.every(isRead) ? [] : all.filter(isRead), drawn = all.filter((calls) => !reads.includes(calls));
  const lines = drawn.map(linesOf).filter((some) => some.length > 0).toSorted((a, b) => a[0].fromUs - b[0].fromUs).flat();
  if (lines.length === 0) return { lines, caption: "No calls for this click so far." };
  const ids = drawn.map(([{ trace }]) => `${trace.slice(0, 8)}…`).join(", ");
  const methods = [...new Set(reads.flatMap((calls) => rootOf(calls) ?? []).map(nameOf))].join(", ");
  return { lines, caption: `${methods && `Also read: ${methods}. `}Trace${drawn.length > 1 ? "s" : ""} ${ids}` };
}

function draw() {
  const { lines, caption } = chartOf([...clicks.at(-1 - back)?.traces.values() ?? []]);
  write(section, "h2", back ? `Calls from ${back} click${back > 1 ? "s" : ""} ago` : "Calls for the last click");
  earlier.ariaDisabled = String(back >= clicks.length - 1);
  later.ariaDisabled = String(back === 0);
  const first = Math.min(...lines.map((line) => line.fromUs)), all = Math.max(...lines.map((line) => line.toUs)) - first || 1;
  write(section, "p", caption);
  write(section, "th.bar", `0 to ${time(all)}`);
  section.querySelector("tbody")?.replaceChildren(...lines.map((line) => {
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    const at = (/** @type {number} */ us) => (us - first) / all;
    const click = line.service === "petstore", silent = SILENT.includes(line.code);
    svg.setAttribute("aria-hidden", "true");
    svg.append(rect(click ? "accent-fill" : silent ? "lost" : "ink-fill", at(line.fromUs), at(line.toUs), silent && !click ? 4 : 3));
    if (line.acted && silent) svg.append(rect("ink-fill", at(start(line.acted)), at(end(line.acted)), 7));
    return element("tr", {},
      element("td", { className: click ? "" : "sub" }, PARTS[line.service] ?? line.service),
      element("td", {}, element("b", {}, line.method), line.times > 1 ? ` × ${line.times}` : ""),
      element("td", { className: "bar" }, svg),
      element("td", {}, codeOf(line)),
      element("td", { className: "num" }, time(line.toUs - line.fromUs)));
  }));
  one(section, "table", HTMLElement).hidden = lines.length === 0;
}
