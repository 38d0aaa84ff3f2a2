// Builds a request template, in which every field but a field mask has an empty value of its type.
import { formOf, kindOf } from "./values.js";

/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./schema.js").Message} Message */

/** The nesting depth and the total field count beyond which nested messages are left empty. */
const DEPTH_MAX = 4, FIELDS_MAX = 300;
/** @type {Record<string, unknown>} */
const EMPTY = { string: "", bytes: "", mask: "", bool: false, timestamp: "1970-01-01T00:00:00Z", duration: "0s", json: {} };

/** Return true for a field mask that may be missing. An update with an empty one may be rejected, or change nothing. @param {Field} field */
const isLeftOut = (field) => kindOf(field) === "mask" && !field.repeated && !field.protoRequired;

/** Make the template of a message type. A oneof gets its first member. @param {import("./schema.js").Schema} schema @param {string} typeName */
export function template(schema, typeName) {
  let nFields = 0;
  /** @param {Message | undefined} message @param {Message[]} outer @returns {unknown} */
  const fill = (message, outer) => {
    if (!message || outer.includes(message) || outer.length >= DEPTH_MAX || nFields > FIELDS_MAX) return {};
    const oneofs = new Set(), fields = message.fields.filter((field) => !isLeftOut(field)).filter(({ oneof }) => !oneof || (!oneofs.has(oneof) && oneofs.add(oneof)));
    nFields += fields.length;
    return Object.fromEntries(fields.map((field) => {
      const value = field.entry ? {} : one(field, [...outer, message]);
      return [field.name, field.repeated && !field.entry ? [value] : value];
    }));
  };
  /** @param {string} name @param {string} kind */
  const empty = (name, kind) => name === "google.protobuf.ListValue" ? [] : EMPTY[kind] ?? 0;
  /** @param {Field} field @param {Message[]} outer */
  const one = (field, outer) => kindOf(field) === "message" ? fill(field.message, outer) : field.choices?.[0] ?? empty(field.typeName, kindOf(field));
  return formOf(typeName) === "message" ? fill(schema.messages.get(typeName), []) : empty(typeName, formOf(typeName));
}
