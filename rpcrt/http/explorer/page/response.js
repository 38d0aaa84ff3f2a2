// The right-hand pane: a call's status, metadata and messages as they arrive.
import { MESSAGES_KEPT } from "./call.js";
import { button, byId, count, duration, make } from "./dom.js";
import { describeMessage, fold } from "./types.js";
import { formOf, isObject, isSecretKey, kindOf, parse, toText } from "./values.js";

/** @typedef {import("./call.js").Call} Call */
/** @typedef {import("./call.js").Entry} Entry */
/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./schema.js").Method} Method */
/** @typedef {import("./schema.js").Schema} Schema */

/** The limits on the values shown per message and the characters per string, until the user expands the message. */
const VALUES_SHOWN = 2000, CHARACTERS_SHOWN = 5000;

const pane = byId("output", HTMLElement), status = byId("status", HTMLElement), facts = byId("facts", HTMLElement);
const above = byId("above", HTMLElement), list = byId("messages", HTMLElement), below = byId("below", HTMLElement);

/**
 * Make a button of dots that reveals a secret when pressed.
 * @param {string} name @param {() => Node | string} reveal
 */
function masked(name, reveal) {
  const dots = button("•••••• show", () => {
    const shown = make("span", { tabIndex: -1 }, reveal());
    dots.replaceWith(shown);
    shown.focus();
  }, `Show ${name}`);
  return dots;
}

/** Prints JSON with colours, the .proto's comments as tooltips, and bytes as text. */
class Printer {
  out = make("pre");

  /** @param {Schema} schema @param {number} budget */
  constructor(schema, budget) {
    this.schema = schema;
    this.budget = budget;
  }

  /** @param {unknown} value @param {string} typeName @param {Field | undefined} field the field that has the value @param {string} indent */
  print(value, typeName, field, indent) {
    this.budget--;
    if (typeof value !== "object" || value === null) return this.#scalar(value, field);
    const entries = Object.entries(value), isList = Array.isArray(value), inner = `${indent}  `;
    const isMap = field?.entry !== undefined, url = isObject(value) && typeName === "google.protobuf.Any" ? value["@type"] : undefined;
    const name = typeof url === "string" ? url.replace(/.*\//, "") : typeName;
    const message = !isList && !isMap && formOf(name) === "message" ? this.schema.messages.get(name) : undefined;
    // `rpcctl ui` can decode types that the page has no schema for. Any of their fields may be sensitive, so
    // the whole value is masked.
    if (name !== typeName && !isList && formOf(name) === "message" && !message && !("@error" in value)) {
      return this.out.append(make("span", { className: "soft" }, `${name} `), masked(name, () => JSON.stringify(value, null, 2).replaceAll("\n", `\n${indent}`)));
    }
    this.out.append(isList ? "[" : "{");
    for (const [i, [key, member]] of entries.entries()) {
      if (this.budget <= 0) break;
      const own = message?.field(key), next = isList ? field : isMap ? field?.entry?.value : own;
      this.out.append(`${i ? "," : ""}\n${inner}`);
      if (!isList) this.out.append(make("span", { className: "key", title: own?.comment ?? "" }, JSON.stringify(key)), ": ");
      if (own?.sensitive) this.out.append(masked(own.name, () => JSON.stringify(member)));
      else this.print(member, next?.typeName ?? "", next, inner);
    }
    this.out.append(`${entries.length ? `\n${indent}` : ""}${isList ? "]" : "}"}`);
  }

  /** @param {unknown} value @param {Field | undefined} field */
  #scalar(value, field) {
    const json = JSON.stringify(value), isCut = json.length > CHARACTERS_SHOWN && this.budget !== Infinity;
    const text = !isCut && field && kindOf(field) === "bytes" ? toText(String(value)) : undefined;
    this.out.append(make("span", { className: typeof value === "string" ? "string" : "number" }, isCut ? json.slice(0, CHARACTERS_SHOWN) : json));
    if (text) this.out.append(make("span", { className: "decoded", title: "These bytes as text" }, text));
    if (isCut) this.budget = 0;
  }
}

/** @param {Schema} schema @param {string} typeName @param {unknown} value @param {number} [budget] */
function pretty(schema, typeName, value, budget = VALUES_SHOWN) {
  const printer = new Printer(schema, budget), { out } = printer;
  printer.print(value, typeName, undefined, "");
  if (printer.budget <= 0) out.append("\n", button("Show the whole message", () => out.replaceWith(pretty(schema, typeName, value, Infinity))));
  return out;
}

/** @param {string} title @param {import("./values.js").Metadata} metadata */
const table = (title, metadata) => metadata.length === 0 ? [] : [make("h3", {}, title), make("dl", {}, ...metadata.flatMap(([key, value]) =>
  [make("dt", {}, key), make("dd", {}, isSecretKey(key) ? masked(key, () => value) : value)]))];

/** The token that calls are sent with. */
let sentToken = "";
/** The token of each button that offers one. @type {WeakMap<Element, string>} */
const offers = new WeakMap();

/** @param {string} token */
const offerText = (token) => token && token === sentToken ? "✓ Sent with every call" : "Use this token";

/** Show which of the replies' tokens is in use. @param {string} token empty for none */
export function showSentToken(token) {
  sentToken = token;
  for (const one of list.querySelectorAll("li > button")) one.textContent = offerText(offers.get(one) ?? "");
}

/** @param {Call} call @param {Entry} entry @param {(token: string) => void} useToken */
function item({ method }, entry, useToken) {
  const value = parse(entry.text), streams = method.clientStreams || method.serverStreams;
  const token = !entry.sent && isObject(value) ? value.token ?? value.accessToken : undefined;
  const use = typeof token === "string" && button(offerText(token), () => useToken(token));
  if (use) offers.set(use, token);
  return make("li", { className: entry.sent ? "sent" : "received" },
    streams && make("p", { className: "soft" }, `${entry.sent ? "↑ Sent" : "↓ Received"} ${entry.number} · after ${duration(entry.ms)}`),
    pretty(method.schema, entry.sent ? method.requestName : method.replyName, value), use);
}

/** @param {Call} call */
const failure = ({ failure: { message, details = [] }, method }) => [
  ...message ? [make("p", { className: "failure" }, message)] : [],
  ...details.flatMap(({ type, value, debug }) => [make("h3", {}, type), pretty(method.schema, type, debug ?? value)]),
];

/** The pane's current contents. Updates only add new items, which preserves the focus and the selection. */
let shown = { call: /** @type {Call | undefined} */ (undefined), items: /** @type {Map<Entry, Element>} */ (new Map()), headers: 0, ended: false };

/**
 * Empty the pane, except for the description of the reply's type, which is folded: its comments, such as
 * "The user is registered", would read like a result.
 * @param {Method} method @param {Call} [call]
 */
function clear(method, call) {
  const reply = method.schema.messages.get(method.replyName);
  shown = { call, items: new Map(), headers: 0, ended: false };
  for (const part of [status, facts, above, list, below]) part.replaceChildren();
  byId("reply-type", HTMLElement).replaceChildren(fold(`Reply type: ${method.serverStreams ? "stream " : ""}${method.replyName}`,
    () => reply ? describeMessage(reply, true) : ["The server doesn't describe this type."], false));
  if (!call) facts.append("Not called yet");
  status.className = "";
  pane.scrollTop = 0;
}

/** Show only the description of the reply's type, for a method that hasn't been called. @param {Method} method */
export const showReplyType = (method) => clear(method);

/** @param {Call} call @param {(token: string) => void} useToken */
export function showCall(call, useToken) {
  if (shown.call !== call) clear(call.method, call);
  const { method, code } = call, streams = method.clientStreams || method.serverStreams;
  const follows = streams && pane.scrollHeight - pane.scrollTop - pane.clientHeight < 40;
  const word = code || (streams ? "Streaming" : "Waiting"), size = new Blob([call.messages[0]?.text ?? ""]).size;
  if (status.textContent !== word) Object.assign(status, { textContent: word, className: codeClass(code) });
  facts.textContent = [code && duration(call.ms), method.clientStreams && `${call.nSent} sent`, streams ? `${call.nReceived.toLocaleString("en")} received` : size && count(size, "byte"),
    call.nSent + call.nReceived > MESSAGES_KEPT && `showing the last ${MESSAGES_KEPT}`].filter(Boolean).join(" · ");
  if (shown.headers !== call.headers.length) above.replaceChildren(...table("Headers", call.headers));
  shown.headers = call.headers.length;
  for (const [entry, element] of shown.items) {
    if (call.messages.includes(entry)) break;
    element.remove();
    shown.items.delete(entry);
  }
  for (const entry of call.messages) if (!shown.items.has(entry)) shown.items.set(entry, list.appendChild(item(call, entry, useToken)));
  if (code && !shown.ended) below.append(...failure(call), ...table("Trailers", call.trailers));
  shown.ended = Boolean(code);
  if (follows) pane.scrollTop = pane.scrollHeight;
}

/** Return the CSS classes for a status code. @param {string} code empty while the call runs */
export const codeClass = (code) => `code ${!code ? "running" : code === "OK" ? "ok" : code === "CANCELLED" ? "" : "bad"}`;
