// The client of the launcher of `make run` (idl/run/v1/run.proto): its event stream and its commands.
//
// The launcher rejects calls without the secret, and calls from pages of other origins. The links
// between the panel and the cluster's page have the secret after the #, so they work in a new tab.
// Each tab keeps the secret in its sessionStorage, never in a cookie or in localStorage.
import { ask, CallError, listen } from "../connect.js";

/** @typedef {{name: string, state: "STARTING" | "RUNNING" | "PAUSED" | "ENDED", address?: string, token?: string, leads?: boolean}} Process */
/** @typedef {{from: string, to: string, cut?: boolean, latencyMs?: number, backCut?: boolean, backLatencyMs?: number}} Link */
/** @typedef {{name: string, title: string, text: string, on?: boolean}} Fault */
/** @typedef {{processes: Process[], links?: Link[], faults?: Fault[], model?: "calls" | "actors", commands?: number}} System */
/**
 * @typedef {object} Call
 * @property {string} process
 * @property {string} trace
 * @property {string} span
 * @property {string} [parent]
 * @property {string} method
 * @property {boolean} [served]
 * @property {string | number} startUs
 * @property {string | number} [durationUs]
 * @property {string} code
 */
/** @typedef {{order: string, state: string, timeMs: string | number, pets?: string}} Step */
/** @typedef {{kind: "CARD" | "MERCHANT" | "EXTERNAL", owner?: string, posted?: string | number, postedBefore?: string | number, held?: string | number}} Account */
/** @typedef {{accounts: Account[], sum?: string | number, currency: string, old?: boolean}} Books */
/** @typedef {{system?: System, calls?: Call[], steps?: Step[], books?: Books, missed?: string | number, replayed?: boolean}} News */

const PLACE = "run-secret";

/** Return the secret in the address's fragment, if any. An anchor such as "#main" is none. */
const secretInAddress = () => /^#([0-9a-f]{32})$/.exec(location.hash)?.[1];

/**
 * The launcher's secret, from the address's fragment. It is removed from the address bar, where it could be
 * seen or copied, and kept in sessionStorage for reloads.
 */
const secret = (() => {
  const given = secretInAddress();
  if (given) {
    sessionStorage.setItem(PLACE, given);
    history.replaceState(null, "", location.pathname + location.search);
  }
  return given || (sessionStorage.getItem(PLACE) ?? "");
})();

// Pasting the full address into an open page changes only the fragment, which loads nothing.
addEventListener("hashchange", () => secretInAddress() && location.reload());
// A page that the browser has kept for Back has lost its stream.
addEventListener("pageshow", (event) => event.persisted && location.reload());

/**
 * Make a link to one of the launcher's pages work in a new tab, whose sessionStorage is empty. Browsers send
 * a fragment to no server. A cookie would go to every port of this host, and localStorage or a
 * BroadcastChannel is open to the pages of any server that has had this port.
 * @param {HTMLAnchorElement} link
 */
export function linkWithSecret(link) {
  link.hash = secret;
}

/** The number of commands that this page has sent. */
let nSent = 0;

/**
 * Send a command to the launcher. It arrives even if the page is closing.
 * @param {"Control" | "SetLink" | "SetFault" | "Mend"} method @param {object} request
 */
export function tell(method, request) {
  nSent++; // before the launcher can report it
  return ask(`/run.v1.Run/${method}`, request, { token: secret, keepalive: true });
}

/** Return the members of the store's Raft cluster. @param {Process[]} processes */
export const membersOf = (processes) => processes.filter((process) => process.token && /^kvd-\d+$/.test(process.name));

/** Set the slow-motion factor on those of `members` that can be reached. @param {Process[]} members @param {number} slowdown */
export const slowDown = (members, slowdown) => Promise.allSettled(members.filter(({ address }) => address)
  .map(({ address, token }) => ask(`${address}/kv.v1.Cluster/SlowDown`, { slowdown }, { token, keepalive: true })));

/** Do what "Fix everything" does: end all faults, and the slow motion. @param {Process[]} processes */
export function fixEverything(processes) {
  void slowDown(membersOf(processes), 1); // a paused member replies only after Mend
  return tell("Mend", {});
}

/**
 * Stream the system's current state, then all events, until the launcher exits.
 * @param {{purchases?: boolean}} request
 * @returns {AsyncGenerator<News, void>}
 */
export const news = (request) => listen("/run.v1.Run/Watch", request, { token: secret });

/**
 * Return the number of commands that didn't come from this page. It is too low, never too high, while a command
 * or its report is on its way.
 * @param {System} system
 */
export const foreignCommands = (system) => (system.commands ?? 0) - nSent;

/** Fetch the system's current state, which an open stream may not have delivered yet. */
export async function currentSystem() {
  for await (const { system } of news({})) if (system) return system;
  throw new CallError("unavailable", "the launcher sent no state");
}
