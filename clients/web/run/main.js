// The control panel: switches that break the shop, and a commentary on what happens.
import { CallError } from "../connect.js";
import { icon, one, write } from "../page.js";
import { booksShow } from "./books.js";
import { callsClicked, callsTake } from "./calls.js";
import { fixEverything, linkWithSecret, news, tell } from "./launcher.js";
import { stepsShow } from "./steps.js";
import { onSystem, Purchases } from "./story.js";
import { systemForget, systemShow } from "./system.js";

/** @typedef {import("./launcher.js").News} News */
/** @typedef {import("./launcher.js").System} System */

const says = one(document, ".says", HTMLElement), frame = one(document, "iframe", HTMLIFrameElement);
const purchases = new Purchases();
/** The launcher's latest reports. @type {{system: System, books?: import("./launcher.js").Books}} */
const latest = { system: { processes: [] } };

/** Show a commentary, if one is given. @param {import("./story.js").Said | undefined} said */
function say(said) {
  if (!said) return;
  says.querySelector("svg")?.replaceWith(icon(said.bad ? "warning" : "tick"));
  write(says, "b", said.title);
  write(says, "span span", said.text);
}

/** @param {unknown} error */
function excuse(error) {
  const refused = error instanceof CallError && error.code === "unauthenticated";
  say({
    bad: true, title: refused ? "This address lacks the secret." : "The launcher isn’t responding.",
    text: refused ? "Open the full address that “make run” printed, including the part after the #." : "It has probably exited, and the shop with it. Start both again with “make run”.",
  });
}

/** Wait for a command, and explain its failure. @param {Promise<unknown>} command */
async function act(command) {
  try {
    await command;
  } catch (error) {
    systemForget();
    if (error instanceof CallError && error.code === "failed_precondition") say({ bad: true, title: "That isn’t possible right now.", text: `Reason: ${error.message}.` });
    else excuse(error);
  }
}

/** @param {System} system */
function show(system) {
  latest.system = system;
  const shop = system.processes.find((process) => process.name === "petstored");
  // A frame that is loaded while the shop is down would keep the browser's error page.
  if (shop?.address && shop.state === "RUNNING" && !frame.src.startsWith(shop.address)) {
    frame.src = `${shop.address}/shop/`;
    frame.hidden = false;
    Object.assign(one(document, "#explorer", HTMLAnchorElement), { href: `${shop.address}/rpc`, hidden: false });
  }
  one(document, "#cluster", HTMLElement).hidden = !system.processes.some((process) => /^kvd-\d$/.test(process.name) && process.address);
  systemShow(system, (name, on) => void act(tell("SetFault", { name, on })));
  say(onSystem(system));
}

/** @param {News} all */
function take({ system, calls = [], steps = [], books, replayed }) {
  if (system) show(system);
  stepsShow(steps);
  latest.books = books ?? latest.books;
  if (latest.books && (books || system)) booksShow(latest.books, latest.system);
  const said = purchases.take(steps, callsTake(calls, replayed));
  if (!replayed) say(said); // an old purchase must not hide the present state
}

linkWithSecret(one(document, "#cluster", HTMLAnchorElement));
addEventListener("message", ({ source, data }) => source === frame.contentWindow && typeof data === "number" && callsClicked(data));
one(document, "#mend", HTMLButtonElement).addEventListener("click", () => void act(fixEverything(latest.system.processes)));
try {
  for await (const all of news({ purchases: true })) take(all);
} catch (error) {
  // The launcher's processes end with it.
  take({ system: { ...latest.system, processes: latest.system.processes.map(({ name }) => ({ name, state: "ENDED" })) } });
  for (const control of document.querySelectorAll("#mend, .switch input")) control.setAttribute("disabled", "");
  excuse(error);
}
