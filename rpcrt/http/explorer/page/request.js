// The editors for a request: the message, as a form or as JSON, and the metadata.
import { button, make, messageOf } from "./dom.js";
import { changed, InputError, messageEditor } from "./form.js";
import { template } from "./template.js";
import { formOf, isSecretKey, parse, toBytes } from "./values.js";

/** @typedef {import("./values.js").Metadata} Metadata */

/** Headers that belong to the browser or the protocol, and would not arrive as metadata. */
const RESERVED_KEY = /^(accept|access-control-|connect-|content-|grpc-|if-|proxy-|rpcrt-|sec-|(cache-control|connection|cookie|date|dnt|expect|host|keep-alive|origin|pragma|priority|referer|te|trailer|transfer-encoding|upgrade|user-agent|via)$)/;

export class Draft {
  root = make("div");
  #json = make("textarea", { className: "json", ariaLabel: "Request as JSON", spellcheck: false, autocapitalize: "off" });
  #jsonPane = make("div", {}, this.#json);
  /** The form's editor; undefined while the JSON is shown. @type {import("./form.js").Editor | undefined} */
  #form;

  /** @param {import("./schema.js").Method} method @param {unknown} [value] */
  constructor(method, value = {}) {
    this.message = formOf(method.requestName) === "message" ? method.schema.messages.get(method.requestName) : undefined;
    this.#json.value = JSON.stringify(value, null, 2);
    this.#jsonPane.append(button("Replace with a template", () => {
      this.#json.value = JSON.stringify(template(method.schema, method.requestName), null, 2);
      changed(this.#json);
      this.#json.focus();
    }));
    this.root.append(this.#jsonPane);
    try {
      this.showAs("form");
    } catch {
      // The form can't show this value, so the JSON editor stays.
    }
  }

  get mode() {
    return this.#form ? "form" : "json";
  }

  /** Switch to the mode "form" or "json". Throws if the request can't be shown in that mode. @param {string} mode */
  showAs(mode) {
    if (mode === this.mode) return;
    const { value } = this.read();
    if (mode === "json") this.#json.value = JSON.stringify(value, null, 2);
    else if (!this.message) throw new Error("This type has no form.");
    this.#form = mode === "form" && this.message ? messageEditor(this.message, value) : undefined;
    this.root.replaceChildren(this.#form?.root ?? this.#jsonPane);
  }

  /** Return the request as a value, and as the text to send. Throws an InputError. */
  read() {
    if (this.#form) {
      const value = this.#form.read();
      return { value, text: JSON.stringify(value) };
    }
    const text = this.#json.value.trim() || "{}";
    try {
      return { value: parse(text), text };
    } catch (error) { // the parser's message may quote a secret
      throw new InputError(this.#json, `The request isn't valid JSON${/ \(line .*/.exec(messageOf(error))?.[0] ?? ""}.`);
    }
  }
}

/** The editor for the metadata keys and values that are sent with every call. */
export class MetadataEditor {
  /** @type {Set<{key: HTMLInputElement, value: HTMLInputElement}>} */
  #rows = new Set();

  /** @param {HTMLElement} root @param {HTMLElement} add */
  constructor(root, add) {
    this.root = root;
    this.add = add;
    add.addEventListener("click", () => this.#append("", "").focus());
  }

  /** @param {string} name @param {string} text */
  #append(name, text) {
    const common = { autocomplete: /** @type {const} */ ("off"), autocapitalize: "off", spellcheck: false };
    const key = make("input", { ...common, value: name, ariaLabel: "Metadata key", placeholder: "key" });
    const value = make("input", { ...common, value: text, ariaLabel: "Metadata value" }), row = { key, value };
    const adapt = () => Object.assign(value, { type: isSecretKey(key.value) ? "password" : "text", placeholder: key.value.endsWith("-bin") ? "base64" : "value" });
    const item = make("div", { className: "item" }, key, value, button("✕", () => {
      this.#rows.delete(row);
      item.remove();
      changed(this.root, this.add);
    }, "Remove this metadata"));
    key.addEventListener("input", adapt);
    adapt();
    this.#rows.add(row);
    this.root.append(item);
    return key;
  }

  /** Replace the rows, except credentials, which the history doesn't have. @param {Metadata} metadata */
  write(metadata) {
    const secrets = [...this.#rows].filter(({ key }) => isSecretKey(key.value)).map(({ key, value }) => [key.value, value.value]);
    this.#rows.clear();
    this.root.replaceChildren();
    for (const [key, value] of [...metadata, ...secrets]) this.#append(key, value);
  }

  /** Return true if a row has this key. @param {string} name in lower case */
  has(name) {
    return [...this.#rows].some(({ key }) => key.value.trim().toLowerCase() === name);
  }

  /** Validate and return the entered metadata. Throws an InputError. @returns {Metadata} */
  read() {
    return [...this.#rows].filter(({ key, value }) => key.value || value.value).map(({ key, value }) => {
      const name = key.value.trim().toLowerCase();
      if (!/^[a-z\d_.-]+$/.test(name)) throw new InputError(key, "A metadata key has letters, digits, and - _ . only.");
      if (RESERVED_KEY.test(name)) throw new InputError(key, `${name} is a header of HTTP or of the protocol, not metadata.`);
      if (/[^ -~]/.test(value.value)) throw new InputError(value, `${name}: use ASCII, or base64 with a key that ends in -bin.`);
      try {
        if (name.endsWith("-bin")) toBytes(value.value);
      } catch {
        throw new InputError(value, `${name}: expected base64`);
      }
      return [name, value.value];
    });
  }
}
