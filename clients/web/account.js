// The user's session, and the screens to log in, to register and to change the password.
//
// All tabs of a browser share one session and one cart. Each tab keeps the session in its
// sessionStorage, and a new tab asks the others for it. The session is gone when the last tab
// closes, but the browser keeps the cart. Logging out clears the cart, the banner and the screen in
// all tabs, even if the shop doesn't answer.
import { call, CallError, failureText, isFull, SESSION_ENDED, sessionKeep, sessionOf, sessionOnEnd } from "./api.js";
import { cartForget, cartResume, cartShare, cartUnshare } from "./cart.js";
import { complain, copy, one, row, say, write } from "./page.js";
import { recentForget, recentSent } from "./recent.js";
import { address, go, leaving } from "./routes.js";

/** @type {() => void} */
let changed = () => {};
let hadSession = false;

/** Return true if a session has ended since the page was loaded, so the visitor probably has an account. */
export const userHadSession = () => hadSession;

export const userName = () => sessionOf()?.user ?? "";

/** Return true if the user is staff, who may change pets and see customers' orders. */
export const userIsStaff = () => sessionOf()?.staff ?? false;

/** The channel that announces a logout to all tabs of this browser. */
const going = new BroadcastChannel("pet-shop-session");
/** The channel that shares a session with all tabs. A new tab posts "" to request the session. */
const coming = new BroadcastChannel("pet-shop-login");
/** How long a new tab waits for another tab to send the session. */
const ASKED_MS = 300;

/**
 * Start sharing logins and logouts with the other tabs.
 * @param {() => void} fn   called now, and whenever the session starts or ends
 * @param {() => void} out  called when the user has logged out in another tab
 * @param {() => void} come  called when the user is logged in by another tab
 * @returns {Promise<unknown>} resolves once there is a session, or after ASKED_MS
 */
export function accountOpen(fn, out, come) {
  changed = fn;
  sessionOnEnd(() => {
    accountLeft();
    say(SESSION_ENDED);
  });
  going.addEventListener("message", () => {
    end(); // also if this tab's session has already expired
    out();
  });
  const known = new Promise((resolve) => {
    coming.addEventListener("message", ({ data }) => {
      if (!data && userName()) coming.postMessage(sessionOf());
      if (!data || userName()) return;
      sessionKeep(data);
      changed();
      cartResume().catch(() => {}); // the checkout reads the cart again
      resolve(true);
      come();
    });
    if (userName()) resolve(true);
    else coming.postMessage("");
    setTimeout(resolve, ASKED_MS);
  });
  changed();
  return known;
}

/**
 * Log in, then open the next screen, unless the user leaves while the cart is being merged.
 * @param {string} user
 * @param {string} password
 * @param {() => string} next  returns the next screen's address
 */
async function enter(user, password, next) {
  const reply = await call("Login", { user, password }), gone = leaving();
  sessionKeep({ token: reply.token, user, staff: Boolean(reply.staff) });
  changed();
  await cartShare().catch(() => say("We couldn’t load your saved cart. Your selection is still here."));
  coming.postMessage(sessionOf());
  if (!gone()) go(next(), true);
}

/** Forget the session after a logout or expiry. The browser keeps the cart. */
function accountLeft() {
  hadSession ||= Boolean(userName());
  cartUnshare();
  sessionKeep();
  recentForget();
  changed();
}

/** Log this tab out without waiting for the shop's reply, as the user may be walking away. */
function end() {
  if (userName()) call("Logout", {}).catch(() => {}); // if this fails, the session expires later
  accountLeft();
  cartForget();
  recentSent(false);
}

export function logOut() {
  going.postMessage("out");
  end();
}

const NAME_RULE = "Use 3 to 32 letters, digits, hyphens, underscores or dots, starting with a letter.";
const PASSWORD_RULE = "Use at least 8 characters.";
/**
 * The form field and message for each error reason, or for a code without a reason.
 * @type {Record<string, [string, string]>}
 */
const REFUSALS = {
  LOGIN_REFUSED: ["password", "Incorrect username or password. If you’re new here, please register first."],
  USER_EXISTS: ["user", "This username is taken. Choose another one, or log in if it’s yours."],
  USER_NAME_INVALID: ["user", NAME_RULE],
  PASSWORD_INVALID: ["password", PASSWORD_RULE],
  resource_exhausted: ["password", "Too many attempts. Wait a few seconds, then try again."],
};

/**
 * Return the form field that an error concerns, and the message to show.
 * @param {unknown} error @returns {[string, string]}
 */
function refusalOf(error) {
  const reason = error instanceof CallError && !isFull(error) ? error.reason || error.code : "";
  return REFUSALS[reason] ?? ["password", failureText(error)];
}

/** Return the error message for a new username, or "" if the name is valid. @param {string} name in lower case */
function nameFault(name) {
  const valid = /^[a-z][a-z0-9._-]{2,31}$/;
  if (valid.test(name)) return "";
  const like = name.normalize("NFD").replace(/\s+/g, ".").replace(/[^a-z0-9._-]/g, "").replace(/^[^a-z]+/, "");
  const fault = /\s/.test(name) ? "A username can’t contain spaces." : /[^a-z0-9._-]/.test(name) ? "A username can only contain a to z, digits, hyphens, underscores and dots."
    : /^[^a-z]/.test(name) ? "A username must start with a letter." : "A username must have at least 3 characters.";
  return valid.test(like) ? `${fault} How about ${like}?` : fault;
}

/**
 * Show an error under a field, and focus the field.
 * @param {HTMLFormElement} form @param {string} name of the field @param {string} text
 */
function refuse(form, name, text) {
  const input = one(form, `[name=${name}]`, HTMLInputElement);
  complain(one(form, `#${name}-error`, HTMLElement), text, input);
  input.focus();
}

/** Build the screen for changing the password, from the login form's template. */
export function passwordScreen() {
  if (userIsStaff()) throw new CallError("not_found", "password"); // a staff password is in the server's file
  const root = copy("login"), form = one(root, "form", HTMLFormElement);
  const old = one(form, "#user", HTMLInputElement), fresh = one(form, "#password", HTMLInputElement);
  const button = write(form, ".button", "Change password"), gone = leaving();
  write(root, "h1", "Change your password");
  write(form, "[for=user]", "Current password");
  write(form, "[for=password]", "New password");
  write(form, "#password-rule", `${PASSWORD_RULE} You’ll be logged out on your other devices.`);
  old.type = "password";
  old.maxLength = 256;
  old.autocomplete = "current-password";
  fresh.autocomplete = "new-password";
  one(root, "[data-at=other]", HTMLAnchorElement).remove();
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (button.ariaBusy) return;
    for (const input of [old, fresh]) complain(one(form, `#${input.name}-error`, HTMLElement), "", input);
    button.ariaBusy = "true";
    try {
      await call("ChangePassword", { oldPassword: old.value, newPassword: fresh.value });
      if (!gone()) go(address("orders"), true);
      say("Your password has been changed.");
    } catch (error) {
      if (error instanceof CallError && error.reason === "LOGIN_REFUSED") refuse(form, "user", "Incorrect password.");
      else refuse(form, ...refusalOf(error));
    } finally {
      button.ariaBusy = null;
    }
  });
  return root;
}

/**
 * Build the login or registration screen.
 * @param {URLSearchParams} query "next" is the address to open afterwards: "?screen=orders"
 */
export function loginScreen(query) {
  const fresh = query.get("screen") === "register", next = (query.get("next") ?? "").replace(/^[^?].*/s, "");
  const root = copy("login"), form = one(root, "form", HTMLFormElement);
  if (userName()) go(next, true); // another tab has logged in
  const name = one(form, "#user", HTMLInputElement), password = one(form, "#password", HTMLInputElement);
  const button = write(form, ".button", fresh ? "Register" : "Log in");
  write(root, "h1", fresh ? "Create an account" : "Log in");
  write(form, "#user-rule", fresh ? NAME_RULE : "");
  write(form, "#password-rule", fresh ? PASSWORD_RULE : "");
  password.autocomplete = fresh ? "new-password" : "current-password";
  const other = one(root, "[data-at=other]", HTMLAnchorElement);
  other.textContent = fresh ? "Already have an account? Log in" : "New here? Register";
  other.href = address(fresh ? "login" : "register", next ? { next } : {});
  row(one(root, ".trio", HTMLElement), [{ species: "dog", id: "dog-figaro" }, { species: "cat", id: "cat-miso" }, { species: "parrot", id: "parrot-kiwi" }]);

  // "Incorrect username or password" applies to both fields.
  if (!fresh) name.addEventListener("input", () => password.value && complain(one(form, "#password-error", HTMLElement), "", password));
  const gone = leaving();
  let busy = false;
  /** The names and passwords whose Register call may have succeeded. @type {Set<string>} */
  const sent = new Set();

  /** Create the account. A repeat counts as a success, as the name is then taken by this user. @param {string} user @param {string} secret */
  async function register(user, secret) {
    const key = `${user} ${secret}`, isRepeat = sent.has(key);
    sent.add(key);
    try {
      await call("Register", { user, password: secret });
    } catch (error) {
      const isTaken = error instanceof CallError && error.reason === "USER_EXISTS";
      if (isTaken && !isRepeat) sent.delete(key);
      if (!isTaken || !isRepeat) throw error;
    }
  }

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (busy) return;
    for (const input of [name, password]) complain(one(form, `#${input.name}-error`, HTMLElement), "", input);
    const user = name.value.trim().toLowerCase();
    const userFault = fresh ? nameFault(user) : user ? "" : "Enter your username.";
    const passwordFault = new Blob([password.value]).size >= (fresh ? 8 : 1) ? "" : fresh ? PASSWORD_RULE : "Enter your password.";
    if (passwordFault) refuse(form, "password", passwordFault);
    if (userFault) refuse(form, "user", userFault);
    if (userFault || passwordFault) return;
    busy = true;
    button.ariaBusy = "true";
    const secret = password.value;
    try {
      if (fresh) await register(user, secret);
      // A screen opened during the login was built for a visitor, so it is shown again.
      await enter(user, secret, () => (gone() ? location.search : next));
    } catch (error) {
      const isOthers = fresh && error instanceof CallError && error.reason === "LOGIN_REFUSED";
      refuse(form, ...(isOthers ? REFUSALS.USER_EXISTS : refusalOf(error)));
    } finally {
      busy = false;
      button.ariaBusy = null;
    }
  });
  return root;
}
