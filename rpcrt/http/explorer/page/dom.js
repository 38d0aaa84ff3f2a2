// Small helpers for building the page.

/**
 * Create an element. Strings among the children become text, never markup.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} [properties]
 * @param {(Node | string | false | undefined)[]} children
 */
export function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  for (const child of children) if (child) element.append(child);
  return /** @type {HTMLElementTagNameMap[Tag]} */ (element);
}

/**
 * Return the element with this id. Throws if it is missing or isn't a `kind`.
 * @template {HTMLElement} T @param {string} id @param {new () => T} kind
 */
export function byId(id, kind) {
  const element = document.getElementById(id);
  if (!(element instanceof kind)) throw new Error(`#${id} is missing`);
  return element;
}

/**
 * Create a button in the understated "quiet" style.
 * @param {string} text @param {() => void} onclick @param {string} [label] for screen readers
 */
export const button = (text, onclick, label) => make("button", { type: "button", className: "quiet", onclick, ariaLabel: label ?? null }, text);

/**
 * Mark the button with this `value` as pressed, and the group's other buttons as not pressed.
 * @param {HTMLElement} group @param {string} value
 */
export function press(group, value) {
  for (const one of group.querySelectorAll("button")) one.ariaPressed = String(one.value === value);
}

/** Convert a .proto comment to paragraphs. Indented lines and lists keep their layout. @param {string} comment */
export const paragraphs = (comment) => comment.split(/\n\s*\n/).filter(Boolean).map((text) =>
  /^(\s|[-*] )/m.test(text) ? make("pre", {}, text) : make("p", {}, text));

/**
 * A comment of up to COMMENT_SHOWN characters is shown whole. A longer one is folded at the first sentence
 * end after LEAD_MIN characters.
 */
const COMMENT_SHOWN = 300, LEAD_MIN = 60;

/** Show a whole comment, with the end of a long one behind "More". @param {string} comment */
export function commentBlock(comment) {
  const end = comment.length > COMMENT_SHOWN ? comment.slice(LEAD_MIN).search(/(?<=\.)\s+[A-Z]|\n *\n/) : -1;
  const [lead, rest] = end < 0 ? [comment, ""] : [comment.slice(0, LEAD_MIN + end), comment.slice(LEAD_MIN + end).replace(/^\s*\n|^ +/, "")];
  return make("div", { className: "comment" }, ...paragraphs(lead), rest && make("details", {}, make("summary", {}, "More"), ...paragraphs(rest)));
}

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} ms */
export const duration = (ms) => ms < 1000 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;

/** @param {unknown} error */
export const messageOf = (error) => error instanceof Error ? error.message : String(error);
