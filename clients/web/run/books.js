// The payment service's accounts: before the last order, the change since then, and now. They
// must add up to zero.
import { digitsOf, element, icon, one, write } from "../page.js";

/** @typedef {import("./launcher.js").Books} Books */
/** @typedef {import("./launcher.js").Account} Account */

/** The account kinds, in the order of the table's rows. */
const KINDS = ["CARD", "MERCHANT", "EXTERNAL"];

/** @param {Account} account */
function nameOf({ kind, owner }) {
  return kind === "CARD" ? `Card …${owner}` : kind === "MERCHANT" ? (owner === "petshop" ? "The pet shop" : owner ?? "") : "External funds";
}

/** Format an amount: "−95.00". @param {number} minor @param {string} currency @param {"auto" | "exceptZero"} [signDisplay] */
function amount(minor, currency, signDisplay = "auto") {
  const digits = digitsOf(currency);
  return new Intl.NumberFormat("en", { minimumFractionDigits: digits, maximumFractionDigits: digits, signDisplay })
    .format(minor / 10 ** digits).replace("-", "−");
}

/** @param {Books} books @param {import("./launcher.js").System} system */
export function booksShow({ accounts, sum, currency, old }, { processes }) {
  if (!accounts?.length) return;
  const section = one(document, "#books", HTMLElement);
  const changeOf = (/** @type {Account} */ { posted, postedBefore }) => Number(posted ?? 0) - Number(postedBefore ?? 0);
  /** @param {number} now @param {number} change */
  const cells = (now, change) => [
    element("td", { className: "num soft" }, amount(now - change, currency)),
    element("td", { className: change ? "num changed" : "num soft" }, amount(change, currency, "exceptZero")),
    element("td", { className: "num" }, amount(now, currency))];
  section.querySelector("tbody")?.replaceChildren(...accounts.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind)).map((account) => element("tr", {},
    element("td", {}, nameOf(account), Number(account.held ?? 0) ? element("small", {}, ` ${amount(Number(account.held), currency)} on hold`) : ""),
    ...cells(Number(account.posted ?? 0), changeOf(account)))));
  const total = Number(sum ?? 0);
  section.querySelector("tfoot tr")?.replaceChildren(
    element("td", {}, element("span", { className: `code${total ? " error" : ""}` }, icon(total ? "cross" : "tick"), total ? "Out of balance" : "Balanced")),
    ...cells(total, accounts.reduce((all, account) => all + changeOf(account), 0)));
  // The launcher asks for the books only after money has moved, so `old` alone misses an idle service's end.
  const stale = old || processes.some(({ name, state }) => name === "paymentd" && state !== "RUNNING");
  write(section, ".head .small", stale ? "Stale: the payment service isn’t replying" : `${currency}, since the last order began`);
  section.hidden = false;
}
