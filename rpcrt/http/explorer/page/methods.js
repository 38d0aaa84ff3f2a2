// The list of methods, and its search.
import { byId, make } from "./dom.js";

/** @typedef {import("./schema.js").Method} Method */

/** The limit on search results. With more methods than this, services also start folded. */
const METHODS_SHOWN = 200;

/** @param {Method} method */
export const streamKind = ({ clientStreams, serverStreams }) =>
  clientStreams && serverStreams ? "bidirectional" : clientStreams ? "client stream" : serverStreams ? "server stream" : "";

export class MethodList {
  #root = byId("methods", HTMLElement);
  #search = byId("search", HTMLInputElement);
  /** @type {Method | undefined} */
  #current;

  /** @param {Method[]} methods */
  constructor(methods) {
    this.methods = methods;
    this.#search.addEventListener("input", () => this.#show());
    this.#search.addEventListener("keydown", (event) => {
      const first = event.key === "Enter" && !event.ctrlKey && !event.metaKey && this.#root.querySelector("a");
      if (!first) return;
      first.click();
      this.#search.value = "";
      this.#show();
      if (this.#current) this.select(this.#current);
    });
    byId("nav", HTMLElement).addEventListener("keydown", (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      const stops = step ? [this.#search, ...this.#root.querySelectorAll("summary, [open] a")] : [];
      const at = stops.findIndex((stop) => stop === event.target), next = at < 0 ? undefined : stops[at + (step ?? 0)];
      if (!(next instanceof HTMLElement)) return;
      event.preventDefault();
      next.focus();
    });
  }

  /** @param {Method} method */
  select(method) {
    this.#current = method;
    if (![...this.#root.querySelectorAll("a")].some((link) => link.hash === `#${method.path}`)) this.#show();
    for (const link of this.#root.querySelectorAll("a")) {
      link.ariaCurrent = link.hash === `#${method.path}` ? "page" : null;
      if (link.ariaCurrent) link.scrollIntoView({ block: "nearest" });
    }
  }

  /** @param {Method} method */
  #link(method) {
    const kind = streamKind(method);
    return make("a", { href: `#${method.path}`, ariaCurrent: method === this.#current ? "page" : null }, make("span", {}, method.name),
      kind && make("small", { title: kind, role: "img", ariaLabel: kind }, (method.clientStreams ? "↑" : "") + (method.serverStreams ? "↓" : "")));
  }

  #show() {
    const words = this.#search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = this.methods.filter(({ path }) => words.every((word) => path.toLowerCase().includes(word)));
    /** @param {Method} method */
    const isExact = (method) => Number(method.name.toLowerCase() === words.at(-1));
    const listed = words.length ? matches.toSorted((a, b) => isExact(b) - isExact(a)).slice(0, METHODS_SHOWN) : matches;
    /** @type {Map<string, Method[]>} */
    const services = new Map();
    for (const method of listed) if (!services.get(method.service.name)?.push(method)) services.set(method.service.name, [method]);
    this.#root.replaceChildren(...[...services].map(([name, methods]) => {
      const open = listed.length <= METHODS_SHOWN || name === this.#current?.service.name;
      const details = make("details", { open }, make("summary", { title: name }, name.replace(/.*\./, ""), " ", make("small", {}, name.replace(/\.?[^.]*$/, ""))));
      const fill = () => details.childElementCount > 1 || details.append(...methods.map((method) => this.#link(method)));
      details.addEventListener("toggle", fill);
      if (open) fill();
      return details;
    }));
    byId("matches", HTMLElement).textContent = matches.length === 0 ? "No method matches."
      : listed.length < matches.length ? `The first ${listed.length} of ${matches.length} matches.` : "";
  }
}
