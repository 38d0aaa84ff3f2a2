// Messages as JSON values: bytes, well-known types, and secrets.

/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./schema.js").Schema} Schema */
/** @typedef {[key: string, value: string][]} Metadata */

/** @param {unknown} value @returns {value is Record<string, unknown>} */
export const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Secret);

/**
 * Parse JSON, but return integers of up to 20 digits as strings if they aren't safe in a double.
 * @param {string} text @returns {unknown}
 */
export function parse(text) {
  const plain = JSON.parse(text);
  if (!/\d{16}/.test(text)) return plain;
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][-+.\deE]*/g, (token) =>
    /^-?\d{16,20}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token));
}

/** Control, format and unassigned characters, and line separators. Terminals and editors act on them, or hide them. */
export const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** @param {string} text */
export const isVisible = (text) => text.search(INVISIBLE) < 0;

/** Write invisible characters as JSON escapes. @param {string} text */
export const escapeInvisible = (text) => text.replace(INVISIBLE, (c) => c.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join(""));

/** @param {Uint8Array | string} content */
const bytesOf = (content) => typeof content === "string" ? new TextEncoder().encode(content) : content;

/** Write bytes as octal escapes, for C and printf. @param {Uint8Array | string} content */
export const toOctal = (content) => Array.from(bytesOf(content), (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("");

/** @param {Uint8Array | string} content */
export const toBase64 = (content) => btoa(Array.from(bytesOf(content), (byte) => String.fromCharCode(byte)).join(""));

/** Decode standard or URL-safe base64. Throws if it is invalid. @param {string} base64 */
export const toBytes = (base64) => Uint8Array.from(atob(base64.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));

/** Decode base64 to text. Returns undefined unless the bytes are one line of printable UTF-8. @param {string} base64 */
export function toText(base64) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(toBytes(base64));
    return isVisible(text) ? text : undefined;
  } catch {
    return undefined;
  }
}

/** @type {Record<string, string>} */
const WELL_KNOWN = {
  Timestamp: "timestamp", Duration: "duration", FieldMask: "mask", Any: "json", Struct: "json", Value: "json", ListValue: "json",
  DoubleValue: "double", FloatValue: "float", Int64Value: "int64", UInt64Value: "uint64", Int32Value: "int32",
  UInt32Value: "uint32", BoolValue: "bool", StringValue: "string", BytesValue: "bytes",
};

/** Return the JSON form of a message type: "message", unless it is a well-known type. @param {string} name */
export const formOf = (name) => (name.startsWith("google.protobuf.") && WELL_KNOWN[name.slice(16)]) || "message";

/**
 * Return the JSON form of one value of a field: a scalar type's name, "enum", or a result of formOf().
 * @param {Field} field
 */
export const kindOf = (field) => field.type === "message" ? formOf(field.typeName) : field.type;

/** @param {string} name */
export const snake = (name) => name.replace(/(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").replace(/[\W_]+/g, "_").replace(/^_|_$/g, "").toLowerCase();

/** A placeholder for a secret value. JSON.stringify() omits it from objects. */
export class Secret {
  /** @param {string[]} path @param {boolean} quoted whether its JSON is a string */
  constructor(path, quoted) {
    this.path = path.join(".");
    /**
     * The environment variable for the secret in generated code. A link can set the path, so the prefix keeps
     * it from naming other variables.
     */
    this.variable = `RPC_${path.join("_").toUpperCase().replace(/\W/g, "_").slice(0, 100)}`;
    this.quoted = quoted;
  }

  toJSON() {}
}

/** Replaces the secrets in messages and metadata, and lists them. */
export class Censor {
  /** @type {Secret[]} */
  found = [];
  /** The paths of JSON keys that match no field of their message type. @type {string[]} */
  unknown = [];
  /** @type {Set<string>} */
  #variables = new Set();

  /** @param {Schema} schema */
  constructor(schema) {
    this.schema = schema;
  }

  /** @param {string[]} path @param {unknown} value */
  #secret(path, value) {
    const secret = new Secret(path, typeof value === "string"), wish = secret.variable;
    for (let n = 2; this.#variables.has(secret.variable); n++) secret.variable = `${wish}_${n}`;
    this.#variables.add(secret.variable);
    this.found.push(secret);
    return secret;
  }

  /**
   * Return a copy of a message with the .proto's field names, and with secrets replaced. An unknown field, or
   * a message that isn't an object, counts as a secret: it may be a password under a misspelt name.
   * @param {string} typeName @param {unknown} value @param {string[]} [path] @returns {unknown}
   */
  message(typeName, value, path = []) {
    if (typeName === "google.protobuf.Any" && isObject(value)) {
      const { "@type": url = "", ...rest } = value, inner = String(url).replace(/.*\//, "");
      const content = formOf(inner) === "message" ? this.message(inner, rest, path) : { value: this.message(inner, rest.value ?? null, path) };
      return { ...url ? { "@type": url } : {}, ...Object(content) };
    }
    if (formOf(typeName) !== "message" || value === null) return value;
    if (!isObject(value)) return this.#secret(path.length ? path : ["request"], value);
    const message = this.schema.messages.get(typeName);
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => {
      const field = message?.field(key), name = field?.name ?? key;
      if (message && !field) this.unknown.push([...path, name].join("."));
      return [name, !field || field.sensitive ? this.#secret([...path, name], inner) : this.#field(field, inner, [...path, name])];
    }));
  }

  /** @param {Field} field @param {unknown} value @param {string[]} path */
  #field(field, value, path) {
    const element = field.entry?.value ?? field;
    /** @param {unknown} inner @param {string[]} at */
    const one = (inner, at) => element.type === "message" ? this.message(element.typeName, inner, at) : inner;
    if (field.entry && isObject(value)) return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, one(inner, [...path, key])]));
    return field.repeated && Array.isArray(value) ? value.map((inner, i) => one(inner, [...path, String(i)])) : one(value, path);
  }

  /** @param {Metadata} metadata @returns {[string, string | Secret][]} */
  metadata(metadata) {
    return metadata.map(([key, value]) => [key, isSecretKey(key) ? this.#secret([key], value) : value]);
  }
}

/** Return true if a metadata key's name suggests a credential. @param {string} key */
export const isSecretKey = (key) =>
  /auth|token|secret|key|cookie|pass|session|signature|credential|jwt/i.test(key) && !/^((idempotency|actor)-key|(www|proxy)-authenticate)$/i.test(key);
