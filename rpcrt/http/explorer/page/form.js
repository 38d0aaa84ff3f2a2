// A form for a message. Nested messages are built when they are opened, so types may be
// recursive and of any size.
import { button, commentBlock, make } from "./dom.js";
import { isObject, kindOf, parse, toBase64, toBytes, toText } from "./values.js";

/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./schema.js").Message} Message */
/**
 * The controls for one value. `read` returns JSON, or undefined if nothing is entered.
 * @typedef {{root: HTMLElement, read: () => unknown}} Editor
 */
/**
 * An editor's position in the request. `needed` means that it always yields a value, like an element of a
 * list, map or oneof.
 * @typedef {{path: string, depth: number, needed?: boolean}} Place
 */

/** The number of a message's fields that are shown at first. */
const FIELDS_SHOWN = 60;
/** The limits on the field count and the depth of nested messages that start open. */
const OPEN_FIELDS = 8, OPEN_DEPTH = 2;
/** @type {Record<string, string>} */
const EXAMPLES = { timestamp: "2030-01-31T12:00:00Z", duration: "1.5s", mask: "name,address.city", json: "JSON" };

/** A mistake in the input of one control. */
export class InputError extends Error {
  /** @param {HTMLElement} control @param {string} message */
  constructor(control, message) {
    super(message);
    this.control = control;
  }
}

/** @param {Place} place @returns {never} */
function misfit(place) {
  throw new Error(`The form can't show ${place.path || "this request"}: it doesn't match the .proto.`);
}

/**
 * Fire the events of a finished edit, and move the focus into `focus`.
 * @param {HTMLElement} root @param {Element | null} [focus]
 */
export function changed(root, focus) {
  for (const type of ["input", "change"]) root.dispatchEvent(new Event(type, { bubbles: true }));
  const controls = "input, select, textarea";
  const target = focus?.matches("button") ? focus : focus?.querySelector(controls) ?? focus?.querySelector("button");
  if (target instanceof HTMLElement) target.focus();
}

/** @param {string} label @param {string[]} choices @param {string} value @param {string} [none] */
function select(label, choices, value, none) {
  const options = choices.map((choice) => make("option", { value: choice }, choice));
  const control = make("select", { ariaLabel: label }, none !== undefined && make("option", { value: "" }, none));
  for (const option of options) control.append(option);
  if (value) control.value = value;
  return control;
}

// -- single values

/** The longest Duration, in seconds. */
const DURATION_MAX = 315576000000;

/** Return true if `text` is a valid RFC 3339 time. Date.parse() alone accepts 30 February. @param {string} text */
function isTimestamp(text) {
  const day = /^(\d{4}-\d\d-\d\d)T([01]\d|2[0-3]):\d\d:\d\d(\.\d{1,9})?(Z|[-+]\d\d:\d\d)$/i.exec(text)?.[1];
  return day !== undefined && !Number.isNaN(Date.parse(text)) && new Date(day).toISOString().startsWith(day);
}

/**
 * Convert typed text to a JSON value of this `kind`. Throws if the text is invalid.
 * @param {string} kind @param {string} text
 */
function convert(kind, text) {
  const bits = /^[us]?(?:int|fixed)(32|64)$/.exec(kind)?.[1];
  if (bits) {
    const wrap = /^[uf]/.test(kind) ? BigInt.asUintN : BigInt.asIntN;
    if (!/^\s*-?\d+\s*$/.test(text)) throw new Error("expected a whole number");
    if (wrap(Number(bits), BigInt(text)) !== BigInt(text)) throw new Error(`out of range for ${kind}`);
    return bits === "64" ? text.trim() : Number(text);
  }
  if (kind === "double" || kind === "float") {
    if (/^(NaN|-?Infinity)$/.test(text)) return text;
    if (!text.trim() || !Number.isFinite(Number(text))) throw new Error("expected a number");
    if (kind === "float" && !Number.isFinite(Math.fround(Number(text)))) throw new Error("out of range for float");
    return Number(text);
  }
  if (kind === "timestamp" && !isTimestamp(text)) throw new Error(`expected a time such as ${EXAMPLES.timestamp}`);
  if (kind === "duration" && !(/^-?\d+(\.\d{1,9})?s$/.test(text) && Math.abs(parseInt(text)) <= DURATION_MAX)) throw new Error(`expected seconds, such as ${EXAMPLES.duration}`);
  // A field mask uses camelCase in JSON.
  if (kind === "mask") return text.split(",").map((path) => path.trim().replace(/_([a-z])/g, (_, letter) => letter.toUpperCase())).join();
  return kind === "json" ? parse(text) : text;
}

/** Make a button that puts a file into a `bytes` field. @param {HTMLInputElement | HTMLTextAreaElement} input @param {HTMLSelectElement} encoding @param {Place} place */
function fileButton(input, encoding, place) {
  const chooser = make("input", { type: "file" });
  chooser.addEventListener("change", async () => {
    const file = chooser.files?.[0];
    if (!file) return;
    input.value = toBase64(new Uint8Array(await file.arrayBuffer()));
    encoding.value = "base64";
    chooser.value = ""; // so that the file can be chosen again
    changed(input);
  });
  return button("File…", () => chooser.click(), `File for ${place.path}`);
}

/** @param {Field} field @param {string} kind @param {unknown} value @param {Place} place @returns {Editor} */
function textEditor(field, kind, value, place) {
  if (kind !== "json" && typeof value === "object") misfit(place);
  const given = value === undefined ? "" : kind === "json" ? JSON.stringify(value) : String(value);
  const asText = kind === "bytes" ? toText(given) : given, numeric = /\d|double|float/.test(kind);
  const input = /[\r\n]/.test(asText ?? "") && !field.sensitive ? make("textarea", { rows: 3 })
    : make("input", { type: field.sensitive ? "password" : "text", inputMode: /^(uint|fixed)/.test(kind) ? "numeric" : "" });
  Object.assign(input, { value: asText ?? given, ariaLabel: place.path, autocomplete: "off", autocapitalize: "off", spellcheck: false,
    placeholder: EXAMPLES[kind] ?? field.defaultText, ariaRequired: field.required ? "true" : null });
  const shown = input.value;
  const encoding = kind === "bytes" ? select(`Encoding of ${place.path}`, ["text", "base64"], asText === undefined ? "base64" : "text") : undefined;
  return {
    root: make("div", { className: "control" }, input, encoding, encoding && fileButton(input, encoding, place)),
    read() {
      // Controls change line breaks, so text that wasn't edited is sent as it was given.
      const text = input.value === shown ? asText ?? given : input.value;
      if (text === "" && !place.needed && !(value === "" && field.hasPresence)) return undefined;
      try {
        if (encoding?.value === "text") return toBase64(text);
        if (encoding) toBytes(text);
        return convert(kind, text || (numeric ? "0" : ""));
      } catch (error) {
        const problem = encoding ? "expected base64" : kind === "json" ? "expected JSON" : Object(error).message;
        throw new InputError(input, `${place.path}: ${problem}`);
      }
    },
  };
}

/** @param {Field} field @param {string} kind @param {unknown} value @param {Place} place @returns {Editor} */
function choiceEditor(field, kind, value, place) {
  const choices = kind === "bool" ? ["false", "true"] : field.choices ?? [];
  const given = typeof value === "string" && field.enum ? field.enum.nameOf(value) : String(value ?? "");
  if (value !== undefined && !choices.includes(given)) misfit(place);
  if (kind === "bool" && !field.hasPresence && !place.needed) {
    const box = make("input", { type: "checkbox", checked: given === "true", ariaLabel: place.path });
    return { root: make("div", { className: "control" }, box), read: () => box.checked || undefined };
  }
  const control = select(place.path, choices, given, place.needed ? undefined : `not set${field.defaultText && ` (${field.defaultText})`}`);
  const meaning = make("div"), explain = () => meaning.replaceChildren(commentBlock(field.enum?.commentOn(choices.indexOf(control.value)) ?? ""));
  control.addEventListener("input", explain);
  explain();
  return {
    root: make("div", {}, make("div", { className: "control" }, control), meaning),
    read: () => !control.value ? undefined : kind === "bool" ? control.value === "true" : control.value,
  };
}

/**
 * Make the editor for one value of a field.
 * @param {Field} field @param {unknown} value @param {Place} place @returns {Editor}
 */
function valueEditor(field, value, place) {
  const kind = kindOf(field), { message } = field;
  if (kind === "message" && message && !field.sensitive) return messageEditor(message, value, { ...place, depth: place.depth + 1 });
  if (kind === "bool" || field.choices) return choiceEditor(field, kind, value, place);
  return textEditor(field, kind === "message" ? "json" : kind, value, place);
}

// -- fields

let ids = 0;

/** @param {Field} field */
const title = (field) => [make("b", {}, ...field.name.split(/(?<=_)/).flatMap((word, i) => [i > 0 && make("wbr"), word]),
  field.required && make("span", { className: "required", title: "required" }, "*")), " ", make("i", {}, field.label)];

/** @param {string} comment */
const hint = (comment) => comment ? Object.assign(commentBlock(comment), { id: `hint${++ids}` }) : undefined;

/**
 * Make a form row from a label, a control and an optional hint.
 * @param {(Node | string)[]} heading @param {HTMLElement} control @param {HTMLElement} [help]
 */
function row(heading, control, help) {
  const input = control.querySelector("input, select, textarea"), id = `field${++ids}`;
  input?.setAttribute("id", id);
  if (help) input?.setAttribute("aria-describedby", help.id);
  return make("div", { className: "field" }, make("label", { htmlFor: id }, ...heading), control, help);
}

/** @param {Field} field @param {(HTMLElement | undefined)[]} children */
const group = (field, ...children) => make("fieldset", {}, make("legend", {}, ...title(field)), hint(field.comment), ...children);

/**
 * Make the editor for a repeated field or a map.
 * @param {Field} field @param {unknown} value @param {Place} place @returns {Editor}
 */
function listEditor(field, value, place) {
  const { entry } = field, list = make("div", { className: "fields" });
  /** @type {Set<{key?: Editor, editor: Editor}>} */
  const items = new Set();
  let made = 0;
  /** @param {unknown} [key] @param {unknown} [inner] */
  const append = (key, inner) => {
    const at = { ...place, path: `${place.path}[${made++}]`, needed: true };
    const element = entry && field.sensitive ? Object.create(entry.value, { sensitive: { value: true } }) : entry?.value ?? field;
    const item = { key: entry && valueEditor(entry.key, key, { ...at, path: `${at.path} key` }), editor: valueEditor(element, inner, at) };
    const root = make("div", { className: "item" }, item.key?.root, item.editor.root, button("✕", () => {
      items.delete(item);
      root.remove();
      changed(list, add);
    }, `Remove ${at.path}`));
    items.add(item);
    return list.appendChild(root);
  };
  const add = button("+ Add", () => changed(list, append()), `Add to ${place.path}`);
  if (value !== undefined && !(entry ? isObject(value) : Array.isArray(value))) misfit(place);
  for (const [key, inner] of Object.entries(value ?? {})) append(key, inner);
  return {
    root: group(field, list, add),
    read() {
      if (items.size === 0) return undefined;
      return entry ? Object.fromEntries([...items].map(({ key, editor }) => [key?.read(), editor.read()])) : [...items].map(({ editor }) => editor.read());
    },
  };
}

/**
 * Make the editor for a nested message that opens on demand. Once open, the message is sent even if empty.
 * @param {Field} field @param {unknown} value @param {Place} place @returns {Editor}
 */
function foldedEditor(field, value, place) {
  const body = make("div");
  /** @type {Editor | undefined} */
  let editor;
  /** @param {boolean} open @param {unknown} [inner] */
  const set = (open, inner) => {
    editor = open ? valueEditor(field, inner, { ...place, needed: true }) : undefined;
    body.replaceChildren(editor?.root ?? "");
    toggle.textContent = open ? "Unset" : "+ Set";
    toggle.ariaLabel = `${open ? "Unset" : "Set"} ${place.path}`;
  };
  const toggle = button("", () => {
    set(!editor);
    changed(body, editor?.root);
  });
  set(value !== undefined, value);
  return { root: group(field, body, toggle), read: () => editor?.read() };
}

/** @param {Field} field @param {unknown} value @param {Place} place @returns {Editor} */
function fieldEditor(field, value, place) {
  if (field.repeated) return listEditor(field, value, place);
  const message = kindOf(field) === "message" && !field.sensitive ? field.message : undefined;
  if (message && !place.needed) {
    const size = message.fields.length, isEmpty = isObject(value) && Object.keys(value).length === 0;
    if (size === 0 || size > OPEN_FIELDS || place.depth >= OPEN_DEPTH || message === field.owner || isEmpty) return foldedEditor(field, value, place);
  }
  const { root, read } = valueEditor(field, value, place);
  return { root: message ? group(field, root) : row(title(field), root, hint(field.comment)), read };
}

/** @param {Place} place @param {string} name @returns {Place} */
const inside = ({ path, depth }, name) => ({ path: path ? `${path}.${name}` : name, depth });

/**
 * Make the editor for a oneof. Its `read` returns an object with the selected member, or undefined.
 * @param {Field[]} members @param {Map<Field, unknown>} values @param {Place} place @returns {Editor}
 */
function oneofEditor(members, values, place) {
  const name = members[0].oneof, given = members.filter((member) => values.has(member)), body = make("div");
  if (given.length > 1) misfit(inside(place, name));
  const control = select(inside(place, name).path, members.map((member) => member.name), given[0]?.name ?? "", "not set");
  /** @type {Editor | undefined} */
  let editor;
  const show = () => {
    const member = members.find((one) => one.name === control.value);
    editor = member && fieldEditor(member, values.get(member), { ...inside(place, member.name), needed: true });
    body.replaceChildren(editor?.root ?? "");
  };
  control.addEventListener("input", show);
  show();
  const choice = row([make("b", {}, name), " ", make("i", {}, "one of")], make("div", { className: "control" }, control), hint(members[0].oneofComment));
  return { root: make("div", { className: "fields" }, choice, body), read: () => editor && { [control.value]: editor.read() } };
}

/**
 * Make a form for a message, filled with `value`. Throws if the form would lose a part of the value.
 * @param {Message} message @param {unknown} value @param {Place} [place] @returns {Editor}
 */
export function messageEditor(message, value, place = { path: "", depth: 0, needed: true }) {
  if (value !== undefined && !isObject(value)) misfit(place);
  const values = new Map(Object.entries(value ?? {}).map(([key, inner]) => [message.field(key) ?? misfit(inside(place, key)), inner]));
  for (const [field, inner] of values) if (inner === null && kindOf(field) !== "json") values.delete(field);
  const root = make("div", { className: "fields" }), done = new Set();
  /** The readers of the fields and oneofs; each returns its part of the message. @type {(() => unknown)[]} */
  const parts = [];
  /** @param {Field} field */
  const append = (field) => {
    if (done.has(field)) return;
    const members = field.oneof ? message.fields.filter((one) => one.oneof === field.oneof) : [field];
    const editor = field.oneof ? oneofEditor(members, values, place) : fieldEditor(field, values.get(field), inside(place, field.name));
    for (const member of members) done.add(member);
    parts.push(field.oneof ? editor.read : () => ({ [field.name]: editor.read() }));
    root.append(editor.root);
  };
  message.fields.filter((field, i) => i < FIELDS_SHOWN || values.has(field)).forEach(append);
  if (done.size < message.fields.length) {
    const more = root.appendChild(button(`Show ${message.fields.length - done.size} more fields`, () => {
      message.fields.forEach(append);
      changed(root, more.nextElementSibling);
      more.remove();
    }));
  }
  if (message.fields.length === 0) root.append(make("p", { className: "soft" }, "No fields."));
  return {
    root,
    read() {
      const entries = parts.flatMap((part) => Object.entries(part() ?? {})).filter(([, inner]) => inner !== undefined);
      return entries.length > 0 || place.needed ? Object.fromEntries(entries) : undefined;
    },
  };
}
