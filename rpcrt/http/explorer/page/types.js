// Describes a message type as a tree. A nested type is built when it is opened, so types may be
// recursive and of any size.
import { button, commentBlock, make } from "./dom.js";
import { kindOf } from "./values.js";

/** @typedef {import("./schema.js").Enum} Enum */
/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./schema.js").Message} Message */

/** The number of a type's fields or enum values that are shown at first. */
const ROWS_SHOWN = 60;
/** The most fields that a reply may have for its nested types to start open, as in a wrapper around one resource. */
const OPEN_FIELDS = 2;

/**
 * Make a <details> element whose content is built when it is first opened.
 * @param {string} title @param {() => (Node | string)[]} build @param {boolean} open
 */
export function fold(title, build, open) {
  const details = make("details", { open }, make("summary", {}, title));
  const fill = () => details.childNodes.length > 1 || details.append(...build());
  details.addEventListener("toggle", fill);
  if (open) fill();
  return details;
}

/** @template T @param {T[]} all @param {(one: T, index: number) => HTMLElement} row */
function rows(all, row) {
  const list = make("ol", { className: "type" }, ...all.slice(0, ROWS_SHOWN).map(row));
  if (all.length <= ROWS_SHOWN) return list;
  const more = list.appendChild(make("li", {}, button(`Show ${all.length - ROWS_SHOWN} more`, () => {
    for (let i = ROWS_SHOWN; i < all.length; i++) list.append(row(all[i], i));
    if (more.nextSibling instanceof HTMLElement) Object.assign(more.nextSibling, { tabIndex: -1 }).focus();
    more.remove();
  })));
  return list;
}

/** @param {Enum} type */
const describeEnum = (type) => [commentBlock(type.comment), rows(type.names, (name, i) => make("li", {}, make("b", {}, name), commentBlock(type.commentOn(i))))];

/** @param {Field} field @param {boolean} open */
function fieldRow(field, open) {
  const element = field.entry?.value ?? field, name = element.typeName.replace(/.*\./, ""), values = element.enum;
  const message = kindOf(element) === "message" ? element.message : undefined;
  return make("li", {}, make("b", {}, field.jsonName), " ", make("i", {}, field.label, field.oneof && `, one of ${field.oneof}`), commentBlock(field.comment),
    message && fold(`Fields of ${name}`, () => describeMessage(message), open), values && fold(`Values of ${name}`, () => describeEnum(values), open));
}

/** @param {Message} message @param {boolean} [isTop] whether it is the root of the tree @returns {HTMLElement[]} */
export const describeMessage = (message, isTop = false) => [commentBlock(message.comment),
  message.fields.length === 0 ? make("p", { className: "soft" }, "No fields.") : rows(message.fields, (field) => fieldRow(field, isTop && message.fields.length <= OPEN_FIELDS))];
