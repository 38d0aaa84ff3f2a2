// The list of past calls. localStorage keeps their requests without secrets, and no replies.
import { byId, duration, make } from "./dom.js";
import { codeClass } from "./response.js";

/** @typedef {import("./call.js").Call} Call */
/**
 * @typedef {object} Past
 * @property {string} id
 * @property {number} time
 * @property {string} path
 * @property {unknown} request
 * @property {import("./values.js").Metadata} metadata
 * @property {number} deadlineMs
 * @property {string[]} hidden the secrets' paths, or a note that the request was too large to store
 * @property {string} code
 * @property {number} ms
 */

const CALLS_KEPT = 50;
/** The largest request that is stored, in characters of JSON with its metadata. */
const SIZE_MAX = 20000;

export class History {
  /** This page's calls, by id. @type {Map<string, Call>} */
  calls = new Map();
  /** @type {Past[]} */
  #list = [];
  /** False once a write to localStorage has failed; the list then stays in memory. */
  #stored = true;

  /** @param {string} address @param {(past: Past, call?: Call) => void} open */
  constructor(address, open) {
    this.key = `rpcrt-explorer ${address}`;
    this.open = open;
    byId("forget", HTMLElement).addEventListener("click", () => this.#change((list) => list.filter(({ id }) => this.calls.get(id)?.code === "")));
    addEventListener("storage", () => this.#show());
    this.#show();
  }

  /** Reload and return the list, since other tabs add to it. */
  #load() {
    try {
      const list = this.#stored ? JSON.parse(localStorage.getItem(this.key) ?? "[]") : this.#list;
      this.#list = list.filter((/** @type {Past} */ past) => typeof past.path === "string" && Array.isArray(past.hidden) && Array.isArray(past.metadata));
    } catch {
      // Storage is disabled or damaged, so the list in memory is used.
    }
    return this.#list;
  }

  /** @param {(list: Past[]) => Past[]} edit */
  #change(edit) {
    this.#list = edit(this.#load()).filter(({ id }, i) => i < CALLS_KEPT || this.calls.get(id)?.code === "");
    for (const id of this.calls.keys()) if (!this.#list.some((past) => past.id === id)) this.calls.delete(id);
    try {
      localStorage.setItem(this.key, JSON.stringify(this.#list));
    } catch {
      this.#stored = false;
    }
    this.#show();
  }

  /** @param {Call} call @param {Pick<Past, "request" | "metadata" | "deadlineMs" | "hidden">} input without secrets */
  add(call, input) {
    const text = JSON.stringify(input), id = Math.random().toString(36).slice(2);
    const kept = text.length > SIZE_MAX ? { request: {}, metadata: [], deadlineMs: 0, hidden: ["the request, which was too large"] } : JSON.parse(text);
    this.calls.set(id, call);
    this.#change((list) => [{ ...kept, id, time: Date.now(), path: call.method.path, code: "", ms: 0 }, ...list]);
  }

  /** @param {Call} call */
  end(call) {
    this.#change((list) => list.map((past) => this.calls.get(past.id) === call ? { ...past, code: call.code, ms: call.ms } : past));
  }

  #show() {
    const root = byId("history", HTMLElement), focused = root.contains(document.activeElement) && document.activeElement?.id;
    root.replaceChildren(...this.#load().map((past) => {
      const call = this.calls.get(past.id), code = past.code || (call ? "" : "no result");
      const result = !code ? "running" : code === "OK" ? duration(past.ms) : code;
      return make("li", {}, make("button", { id: `past-${past.id}`, title: new Date(past.time).toLocaleString(), onclick: () => this.open(past, call) },
        make("span", { className: codeClass(past.code || (call ? "" : "CANCELLED")) }), make("span", {}, past.path.replace(/.*\//, "")), " ", make("small", {}, result)));
    }));
    if (focused) document.getElementById(focused)?.focus();
  }
}
