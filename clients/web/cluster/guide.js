// Plays the cases of cases.js: injects their faults, shows their commentary, and displays whether the final
// claim held on the real members.
//
// If the commentary stays the same for five seconds, the page says what it is waiting for. If a
// step of a case is missed or times out, the page tries once more, then says so and makes no
// claim. Nor does it make one if the user changes the cluster during the case. The messages that
// confirm the leader for a read are drawn only in the two cases about reads.
import { CallError } from "../connect.js";
import { element, icon, one } from "../page.js";
import { currentSystem, foreignCommands } from "../run/launcher.js";
import { CASES } from "./cases.js";

/** @typedef {import("./lab.js").Lab} Lab */
/** @typedef {import("./cases.js").Case} Case */
/** @typedef {import("./story.js").Member} Member */

/** The minimum time for reading a caption; 0 if the address has "?hurry", for scripts. */
const READ_MS = new URLSearchParams(location.search).has("hurry") ? 0 : 3500;
const LOOK_MS = 30;
/** How long a caption stays before the page adds what it is waiting for. */
const PATIENCE_MS = 5000;
/** The slow-motion factor during a case, so that viewers can follow. */
const SLOWDOWN = 5;
/** How long a claim stays on screen, unless the user presses an action's button. */
const CLAIM_MS = 15000;

/** The maximum number of attempts to play a case. */
const TRIES = 2;

/** Thrown when a step of a case is missed or times out. The claim may still be true. */
class Late extends Error {}
/** Thrown when the user has pressed "Stop", or the case is interrupted. */
class Stopped extends Error {}

/** The operations that a case's script uses: captions, waits, reads and writes. */
export class Scene {
  /** @param {Lab} lab */
  constructor(lab) {
    this.lab = lab;
    this.story = lab.story;
    this.stopped = false;
    /** True if it was stopped because the cluster is no longer as the script has set it up. */
    this.interrupted = false;
    /** The result of foreignCommands() when the script began. */
    this.foreignCommands = Infinity;
    this.read = Promise.resolve();
    this.said = 0;
  }

  get members() {
    return this.story.now.members;
  }

  /** @param {number} ms */
  async wait(ms) {
    for (const until = performance.now() + ms; performance.now() < until;) {
      if (this.stopped) throw new Stopped();
      await new Promise((resolve) => setTimeout(resolve, Math.min(LOOK_MS, ms)));
    }
  }

  /** Show a caption, once the previous caption's reading time is over. @param {string} what @param {string} why */
  async say(what, why) {
    await this.read;
    if (this.stopped) throw new Stopped();
    this.story.guided = { what, why };
    this.story.tell(what, why);
    this.said = performance.now();
    this.read = this.wait(READ_MS);
    this.read.catch(() => {}); // code that awaits `read` still gets the error
  }

  /**
   * Return `found`, or throw Late if it is undefined, null or false, as it may be on a slow machine.
   * @template T
   * @param {string} what  the expected event, for the error message
   * @param {T} found
   * @returns {NonNullable<T>}
   */
  need(what, found) {
    if (this.stopped) throw new Stopped();
    if (found === undefined || found === null || found === false) throw new Late(what);
    return found;
  }

  /**
   * Write through member `i`. Throws Late unless the write is acknowledged.
   * @param {number} i @param {string} key @param {string} value
   */
  async put(i, key, value) {
    this.need(`${this.members[i].name} acknowledges a write`, await this.lab.put(i, key, value));
  }

  /** Read a value through member `i`. Throws Late if the read fails. @param {number} i @param {string} key */
  async get(i, key) {
    return this.need(`${this.members[i].name} serves a read`, await this.lab.get(i, key)).value;
  }

  /**
   * Poll `look` until need() accepts its result, and return the result. Throws Late on timeout.
   * @template T
   * @param {string} what  the awaited event, for messages
   * @param {() => T} look
   * @param {{timeoutMs?: number, far?: () => string}} [options]  timeoutMs: scaled in slow motion; far: describes the progress
   * @returns {Promise<NonNullable<T>>}
   */
  async until(what, look, { timeoutMs = 20000, far } = {}) {
    const end = performance.now() + timeoutMs * this.lab.slowdown;
    for (;;) {
      const found = look(), now = performance.now(), seconds = Math.floor((now - this.said) / 1000);
      if ((found ?? false) !== false || now > end) return this.need(what, found);
      if (now > this.said + PATIENCE_MS) this.story.wait(`Waiting until ${what}${far ? `: ${far()}` : ""} (${seconds} s)`);
      await this.wait(LOOK_MS);
    }
  }

  /**
   * Wait for a leader from `among` in a term later than `after`, and return its index.
   * @param {number} [after] @param {number[]} [among] @returns {Promise<number>}
   */
  leader(after = 0, among = [...this.members.keys()]) {
    return this.until("a leader is elected", () => {
      const leader = this.lab.leader();
      return leader !== undefined && among.includes(leader) && this.members[leader].term > after ? leader : undefined;
    }, { far: () => this.terms(among) });
  }

  /** Wait until all members run, follow one leader, and have applied its whole log. */
  async calm() {
    await this.until("all logs match", () => {
      const leader = this.lab.leader();
      if (leader === undefined) return false;
      const { id, term, last } = this.members[leader];
      return this.members.every((one) => one.life === "runs" && one.leader === id && one.term === term && one.last === last && one.commit === last && one.applied === last);
    }, { timeoutMs: 60000, far: () => this.members.map((one) => `${one.name} ${one.life === "runs" ? `is at index ${one.last}` : "isn’t running"}`).join(", ") });
  }

  /** Return a text that gives the term of each member in `among`. @param {number[]} among */
  terms(among) {
    return among.map((i) => `${this.members[i].name} is in term ${this.members[i].term}`).join(", ");
  }

  /** @param {number} i */
  others(i) {
    return [...this.members.keys()].filter((other) => other !== i);
  }
}

export class Guide {
  /** @param {Lab} lab @param {import("./view.js").View} view */
  constructor(lab, view) {
    this.lab = lab;
    this.view = view;
    /** @type {Scene | null} */
    this.scene = null;
    this.stop = one(document, "#stop", HTMLButtonElement);
    this.stop.addEventListener("click", () => {
      if (this.scene) this.scene.stopped = true;
    });
    one(document, "#cases", HTMLElement).append(...CASES.map((one) => {
      const button = element("button", { type: "button" }, element("span", {}, one.title));
      button.addEventListener("click", () => void this.run(one, button));
      return element("li", {}, button);
    }));
  }

  /** End the running case without a verdict, and leave the cluster's faults as they are. */
  interrupt() {
    if (this.scene) this.scene.stopped = this.scene.interrupted = true;
  }

  /** Interrupt the running case if the launcher has had a command from elsewhere. @param {import("../run/launcher.js").System} system */
  notice(system) {
    if (this.scene && foreignCommands(system) > this.scene.foreignCommands) this.interrupt();
  }

  /** @param {Case} chosen @param {HTMLButtonElement} button */
  async run(chosen, button) {
    if (this.scene) return;
    const { lab } = this, scene = this.scene = new Scene(lab), slows = READ_MS > 0 && lab.slowdown === 1;
    /** @type {import("./cases.js").Outcome | undefined} */
    let outcome;
    let late = "";
    /** End the case's faults, unless the user has taken over, and its slow motion. */
    const cleanUp = async () => {
      const slowed = slows && lab.slowdown === SLOWDOWN;
      if (!scene.interrupted) await (slowed ? lab.fixEverything() : lab.mend()).catch(() => {});
      else if (slowed) await lab.slow(1);
    };
    addEventListener("pagehide", cleanUp);
    this.#busy(button);
    lab.story.showsReads = chosen.reads ?? false;
    this.view.wind(Infinity);
    // On a phone, the ring is above the cases and may be out of view.
    one(document, "#ring", SVGElement).scrollIntoView({ block: "center" });
    try {
      for (let i = 0; i < TRIES && !outcome; i++) {
        await scene.say(late ? "That didn’t go as planned. Trying again." : `What happens when ${chosen.when}?`, "We start with a healthy cluster in which all logs match.");
        [outcome, late] = await this.#play(chosen, scene, slows);
      }
    } catch (error) {
      if (!(error instanceof Stopped)) throw error;
      late = "";
    } finally {
      const { interrupted } = scene;
      await cleanUp();
      removeEventListener("pagehide", cleanUp);
      this.#end(button, outcome, late, interrupted);
      this.scene = null;
    }
  }

  /** @param {Case} chosen @param {Scene} scene @param {boolean} slows @returns {Promise<[outcome: import("./cases.js").Outcome | undefined, late: string]>} */
  async #play(chosen, scene, slows) {
    try {
      scene.foreignCommands = foreignCommands(await currentSystem());
      await this.lab.mend();
      await scene.calm();
      if (slows && this.lab.slowdown === 1) await this.lab.slow(SLOWDOWN);
      const outcome = await chosen.play(scene);
      await scene.read;
      this.notice(await currentSystem()); // a command's effect can arrive before its report
      return [outcome, ""];
    } catch (error) {
      if (error instanceof Late || error instanceof CallError) return [undefined, error.message];
      throw error;
    }
  }

  /** @param {HTMLButtonElement} button */
  #busy(button) {
    for (const one of document.querySelectorAll("#cases button")) one.toggleAttribute("disabled", one !== button);
    button.setAttribute("aria-current", "true");
    for (const mark of button.querySelectorAll("svg, .away, small")) mark.remove();
    this.stop.hidden = false;
  }

  /**
   * @param {HTMLButtonElement} button
   * @param {import("./cases.js").Outcome | undefined} outcome
   * @param {string} late  the step that failed, or ""
   * @param {boolean} interrupted
   */
  #end(button, outcome, late, interrupted) {
    for (const one of document.querySelectorAll("#cases button")) one.removeAttribute("disabled");
    button.removeAttribute("aria-current");
    this.stop.hidden = true;
    this.lab.story.guided = null;
    this.lab.story.showsReads = false;
    if (!this.lab.story.connected) return;
    if (interrupted) {
      this.#claim("The case has stopped, because you changed something.", "Its result would prove nothing. Play it again, or carry on: “Fix everything” ends any faults that are left.");
    } else if (outcome) {
      const [claim, holds] = outcome, mark = icon(holds ? "tick" : "cross");
      if (!holds) mark.classList.add("false");
      button.append(mark, element("span", { className: "away" }, holds ? "confirmed" : "not confirmed"));
      this.#claim(`${holds ? "✓ Confirmed" : "✕ Not confirmed"}: ${claim}`, holds ? "This was checked against the running members. Rewind to see how it happened." : "This shouldn’t happen. Rewind to see what the members did.");
    } else if (late) {
      button.append(element("small", {}, "Try again"));
      this.#claim("This case didn’t finish.", `The step that failed: ${late}. That can happen by chance or on a busy machine, so try again.`);
    } else {
      this.#claim("You stopped the case.", "Its faults have ended. Play it again, or choose another.");
    }
  }

  /** @param {string} what @param {string} why */
  #claim(what, why) {
    const { story } = this.lab, claimed = story.guided = { what, why };
    story.tell(what, why);
    setTimeout(() => {
      if (story.guided === claimed) story.guided = null;
    }, CLAIM_MS);
  }
}
