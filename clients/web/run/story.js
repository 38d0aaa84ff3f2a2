// The control panel's commentary: what has just happened, in a sentence or three.

import { names } from "../page.js";

/** @typedef {import("./launcher.js").System} System */
/** @typedef {import("./launcher.js").Step} Step */
/** @typedef {import("./calls.js").Click} Click */
/** @typedef {{title: string, text: string, bad?: boolean}} Said */

// -- the system --------------------------------------------------------------------

/**
 * The title and text for each fault. If several faults are on, the first listed is shown.
 * @type {Record<string, [string, string]>}
 */
const FAULTS = {
  "no-payment": ["The payment service is down.", "A purchase now fails after a few seconds. No card is charged, and the pets go back on sale."],
  "no-store": ["The store is down.", "Nobody can browse or buy until it restarts. No data is lost."],
  "no-leader": ["The store has no leader.", "Its members can’t reach each other, so none can win a majority. The shop has to wait, but no data is lost."],
  "silent-payment": ["The payment service’s replies don’t arrive.", "A customer who buys now may be charged without the shop knowing. The pets stay reserved until the shop learns the outcome."],
  "no-shop": ["The shop will crash during the next purchase.", "Buy a pet: the shop is killed after the card is charged, before it gets the reply."],
  "lost-answers": ["The next payment reply will be lost.", "Buy a pet: the card is charged, but the reply never reaches the shop."],
  "slow-payment": ["The payment service is slow.", "Buy a pet, then look at the calls below to see where the time goes."],
};

/** Replacements for entries of FAULTS, when the shop runs with actors. @type {typeof FAULTS} */
const ACTOR_FAULTS = {
  "no-payment": ["The payment service is down.", "Customers who buy now have to wait. Their orders are saved, and resume automatically when the payment service is back."],
};

/** Describe a Raft cluster with killed members. @param {System["processes"]} members @returns {[string, string]} */
function describeCluster(members) {
  const down = members.filter(({ state }) => state === "ENDED"), running = members.filter(({ state }) => state === "RUNNING");
  const leader = running.find(({ leads }) => leads), who = `${names(down)} ${down.length > 1 ? "are" : "is"} down`;
  if (running.length * 2 <= members.length) return [`${who}.`, "The store has no majority, so the shop has to wait. No data is lost."];
  return leader
    ? [`${who}, and ${leader.name} is the leader.`, "Two of three members are a majority, so the shop stays open. The third catches up when it restarts."]
    : [`${who}, and the store has no leader.`, "The other members are electing a new leader. Until then, the shop waits."];
}

/** Describe the worst problem, including those caused on the cluster's page. @param {System} system @returns {[string, string] | undefined} */
function describeProblem({ processes, links = [], faults = [], model }) {
  const find = (/** @type {string} */ state) => processes.find((process) => process.state === state);
  const down = find("ENDED"), paused = find("PAUSED"), starting = find("STARTING"), cut = links.find((link) => link.cut || link.backCut);
  const slow = links.find((link) => link.latencyMs || link.backLatencyMs);
  if (processes.some(({ name, state }) => name === "petstored" && state === "ENDED")) {
    return ["The shop is down.", "Its orders are safe in the store. Switch off “Kill the shop” to restart it, and the last order resumes."];
  }
  const [, fault] = Object.entries(model === "actors" ? { ...FAULTS, ...ACTOR_FAULTS } : FAULTS)
    .find(([name]) => faults.some((one) => one.name === name && one.on)) ?? [];
  if (fault) return fault;
  if (faults.some(({ name, on }) => name === "killed-leader" && on)) return describeCluster(processes.filter(({ name }) => name.startsWith("kvd-")));
  if (down) return [`${down.name} is down.`, "“Fix everything” restarts it."];
  if (paused) return [`${paused.name} is paused.`, "“Fix everything” resumes it."];
  if (cut) return [`The link between ${cut.from} and ${cut.to} is cut.`, "“Fix everything” restores it."];
  if (slow) return [`The link between ${slow.from} and ${slow.to} is slow.`, "“Fix everything” ends the delay."];
  return starting && [`${starting.name} is starting.`, ""];
}

let lastTitle = "";

/** Describe the system, unless the description hasn't changed. @param {System} system @returns {Said | undefined} */
export function onSystem(system) {
  const problem = describeProblem(system), before = lastTitle;
  const [title, text] = problem ?? ["All is well.", "Buy a pet and watch the calls behind it. Then break something, and buy another."];
  lastTitle = title;
  return title === before ? undefined : { title, text, bad: Boolean(problem) };
}

// -- purchases ---------------------------------------------------------------------

/** Codes after which the shop's page repeats a Checkout. */
const UNANSWERED = /^(UNAVAILABLE|DEADLINE_EXCEEDED|CANCELLED|UNKNOWN|INTERNAL)$/;
/** Codes that end a purchase only if the error has a reason, which spans don't record. */
const MAYBE_UNANSWERED = /^(ABORTED|RESOURCE_EXHAUSTED)$/;

/** The states of an order whose Checkout has succeeded. */
const SOLD = /^(CAPTURING|PAID)$/;

const RELEASING = "The pets stay reserved until the payment service has undone any charge or hold.";
/** An order can be cancelled before or after its card is charged, and its steps don't say which. */
const UNDONE = "Any charge to the card was reversed";

/** The text for steps that can happen while no customer is waiting. @type {Record<string, [string, string]>} */
const STEPS = {
  CANCELLING: ["The order is being cancelled.", RELEASING],
  CANCELLED: ["The order was cancelled.", `${UNDONE}, and the pets are back on sale.`],
  REFUNDED: ["The order was refunded.", "The pets are back on sale."],
};

/** Format a duration: "46 milliseconds", "1.4 seconds". @param {number} ms */
const duration = (ms) => (ms < 999.5 ? `${Math.round(ms)} milliseconds` : `${(ms / 1000).toFixed(1)} seconds`);

/**
 * Describe the end of a Checkout.
 * @param {Click} click
 * @param {Step | undefined} step  the order's last step, if the purchase has an order
 * @param {number} waitedMs
 * @returns {Said | undefined}
 */
function describeCheckout({ code, lost, unreached }, step, waitedMs) {
  const pets = (step?.pets ?? "The pet").split(", ").map((name) => ({ name })), who = names(pets), many = pets.length > 1, are = many ? "are" : "is";
  if (code === "OK") {
    return lost
      ? { title: "A reply was lost, but the card was charged only once.", text: "The shop retried with the same idempotency key, and got the result of its first attempt." }
      : { title: `${who} ${many ? "have" : "has"} been sold.`, text: `The customer waited ${duration(waitedMs)}, and was charged once.` };
  }
  if (step?.state === "CANCELLED") {
    return unreached
      ? { bad: true, title: "The payment service couldn’t be reached.", text: `The shop gave up after ${duration(waitedMs)}. No card was charged, and ${who} ${are} back on sale.` }
      : { bad: true, title: "The order was cancelled.", text: `${UNDONE}, and ${who} ${are} back on sale.` };
  }
  if (step?.state === "DECLINED") return { title: "The card was declined.", text: `${who} ${are} reserved for a while, so the customer can try another card.` };
  if (!UNANSWERED.test(code)) return undefined;
  return {
    bad: true, title: "The customer got no reply.", text: step?.state === "CANCELLING" ? `The order is being cancelled. ${RELEASING}`
      : "The outcome isn’t known yet. The page keeps retrying, which can’t charge the card twice.",
  };
}

/** Tracks the current purchase across retried Checkout calls, and describes it. */
export class Purchases {
  /** When the purchase began; Infinity between purchases. */
  #sinceMs = Infinity;
  /** @type {Step | undefined} */
  #step;

  /**
   * Process steps and clicks in time order, and return the last commentary that results, if any.
   * @param {Step[]} steps @param {Click[]} clicks @returns {Said | undefined}
   */
  take(steps, clicks) {
    // The log rounds a step's time down, so a step sorts before the end of the call that made it.
    const timeOf = (/** @type {Step | Click} */ event) => ("endMs" in event ? event.endMs : Number(event.timeMs));
    return [...steps, ...clicks].toSorted((a, b) => timeOf(a) - timeOf(b))
      .map((event) => ("endMs" in event ? this.#onClick(event) : this.#onStep(event))).findLast(Boolean);
  }

  /** @param {Step} step @returns {Said | undefined} */
  #onStep(step) {
    this.#step = step;
    // A shop that is killed logs no Checkout, so the wait starts here at the latest.
    if (step.state === "AUTHORIZING") this.#sinceMs = Math.min(this.#sinceMs, Number(step.timeMs));
    const [title, text] = STEPS[step.state] ?? [];
    return title && text ? { title, text } : undefined;
  }

  /** @param {Click} click @returns {Said | undefined} */
  #onClick(click) {
    const { method, code, ms, endMs } = click;
    if (method !== "Checkout") { // the customer has left any pending Checkout
      if (code === "OK") this.#sinceMs = Infinity;
      return undefined;
    }
    const sinceMs = Math.min(this.#sinceMs, endMs - ms);
    // Another customer's order may have begun during this call.
    const isOwn = code === "OK" ? SOLD.test(this.#step?.state ?? "") : Number(this.#step?.timeMs) >= Math.floor(sinceMs);
    this.#sinceMs = UNANSWERED.test(code) || MAYBE_UNANSWERED.test(code) ? sinceMs : Infinity;
    return describeCheckout(click, isOwn ? this.#step : undefined, endMs - sinceMs);
  }
}
