// The shop's entry point: shows the screen that the address names, and updates the page header.
//
// There is no framework: index.html has a template for every screen, and the modules fill them in.
// The files are compiled into petstored, so run make and restart it after a change. Keep to these
// rules:
//
// - Insert user input as text, never as HTML. Scripts, styles and pictures come only from the shop
//   (Content-Security-Policy: default-src 'self'), which also rules out inline styles.
// - make joins main.js and the modules that it imports into one file, which saves a distant phone
//   several round trips. Keep to the forms of import and export that services/common/web_join.sh
//   lists.
// - Pass NO_CLICK to a call() that polls, or the control panel shows it under the last click.
// - Compare the shop's times with serverNow(), since the browser's clock may be wrong.
import { accountOpen, loginScreen, logOut, passwordScreen, userIsStaff, userName } from "./account.js";
import { CallError } from "./api.js";
import { cartOpen, cartResume } from "./cart.js";
import { catalogueScreen, petScreen } from "./catalogue.js";
import { checkoutScreen } from "./checkout.js";
import { clicksOpen } from "./clicks.js";
import { orderScreen, ordersScreen } from "./orders.js";
import { complaintsOpen, element, one, put, repeatsIgnore, say, write } from "./page.js";
import { drawnElement } from "./pets.js";
import { recentDraw, recentOpen, recentRead, recentRefresh } from "./recent.js";
import { go, leave, leaving, routesOpen } from "./routes.js";
import { answer, trouble } from "./waiting.js";

/** @type {Map<string, import("./routes.js").Screen>} */
const SCREENS = new Map(Object.entries({
  catalogue: catalogueScreen, pet: petScreen, login: loginScreen, register: loginScreen,
  checkout: checkoutScreen, password: passwordScreen, orders: ordersScreen, order: orderScreen,
  // Staff screens are loaded on demand, so customers don't download them.
  staff: async (query) => (await import("./staff.js")).staffScreen(query),
  stock: async (query) => (await import("./stock.js")).stockScreen(query),
  customer: async (query) => (await import("./customer.js")).customerScreen(query),
}));
/** Screens that need a session, and screens that don't wait for one. */
const PRIVATE = ["orders", "order", "password", "staff", "stock", "customer"], FOR_ALL = ["catalogue", "pet"];
/** Titles stay in the browser's history after logout, so these name no pet and no customer. */
const TITLES = new Map([["checkout", "Cart"], ["order", "Your order"], ["customer", "Customers"]]);

/**
 * Return the login screen if the error is "unauthenticated", else "Page not found".
 * @param {unknown} error @param {string} next the address after login
 */
function excuse(error, next) {
  const code = error instanceof CallError ? error.code : "";
  if (code === "unauthenticated") return loginScreen(new URLSearchParams({ screen: "login", next }));
  return trouble("Page not found", "The link may be wrong, or the pet may no longer be listed.",
    [element("a", { className: "button main", href: "./" }, "Browse pets")]);
}

async function show() {
  leave();
  const gone = leaving(), query = new URLSearchParams(location.search);
  const name = query.get("screen") ?? "catalogue", screen = SCREENS.get(name);
  let root;
  try {
    if (!screen) throw new CallError("not_found", name);
    if (!FOR_ALL.includes(name)) await loginKnown;
    if (PRIVATE.includes(name) && !userName()) throw new CallError("unauthenticated", name);
    root = await answer(async () => screen(query), put, gone);
  } catch (error) {
    root = excuse(error, location.search);
  }
  if (gone()) return;
  put(root);
  cartChanged();
  recentRefresh();
  document.title = name === "catalogue" ? "The pet shop" : `${TITLES.get(name) ?? root.querySelector("h1")?.textContent ?? ""} – The pet shop`;
  for (const link of document.querySelectorAll("nav [data-screen]")) {
    if (link.getAttribute("data-screen") === name) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
}

/** Update the header's count, the banner and all elements that depend on the cart. */
function cartChanged() {
  for (const at of document.querySelectorAll("[data-cart]")) at.dispatchEvent(new Event("cart"));
  recentDraw();
}

function loggedOut() {
  one(document, "#main", HTMLElement).replaceChildren(element("h1", { className: "away" }, "Logged out")); // the next screen may be slow
  go("");
  say("You’ve been logged out.");
}

repeatsIgnore();
clicksOpen();
cartOpen(cartChanged);
const loginKnown = accountOpen(() => {
  one(document, "#enter", HTMLElement).hidden = Boolean(userName());
  for (const link of document.querySelectorAll("nav [data-staff]")) if (link instanceof HTMLElement) link.hidden = !userIsStaff();
  const out = write(document, "#leave", `Log out ${userName()}`);
  out.hidden = !userName();
  void recentRead();
}, loggedOut, () => {
  if (!FOR_ALL.includes(new URLSearchParams(location.search).get("screen") ?? "catalogue")) void show();
});
if (userName()) cartResume().catch(() => {}); // the checkout reads the cart again
one(document, "#leave", HTMLElement).addEventListener("click", () => {
  logOut();
  loggedOut();
});
// A page that the browser has kept for Back has missed any logout since.
addEventListener("pageshow", (event) => event.persisted && location.reload());
one(document, "#skip", HTMLElement).addEventListener("click", (event) => {
  event.preventDefault();
  one(document, "#main", HTMLElement).focus();
});
one(document, "#mark", HTMLElement).append(drawnElement("cat", "cat-miso"));
recentOpen();
complaintsOpen();
routesOpen(() => void show());
void show();
