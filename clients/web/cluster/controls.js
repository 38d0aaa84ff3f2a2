// The buttons that act on the selected member or link.
import { CallError } from "../connect.js";
import { element, one, say } from "../page.js";

/** @typedef {import("./draw.js").Chosen} Chosen */
/** @typedef {import("./lab.js").Lab} Lab */
/** @typedef {[text: string, act: () => Promise<unknown>, possible?: boolean]} Tool */

export class Controls {
  /** @param {Lab} lab @param {() => Chosen | null} chosen @param {() => void} onPress  called before a button acts */
  constructor(lab, chosen, onPress) {
    this.lab = lab;
    this.chosen = chosen;
    this.onPress = onPress;
    this.at = one(document, "#tools", HTMLElement);
    this.shown = "";
    const slow = one(document, "#slow", HTMLSelectElement);
    lab.onPace = (slowdown) => (slow.value = String(slowdown));
    slow.addEventListener("change", () => void lab.slow(Number(slow.value)));
  }

  /** @param {() => Promise<unknown>} act */
  async #do(act) {
    this.lab.story.guided = null; // the action's effects replace the guide's commentary
    this.onPress();
    try {
      await act();
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      say(`That failed: ${error.message}.`);
    }
  }

  /** @param {number} i @returns {Tool[]} */
  #member(i) {
    const { lab } = this, { members, links } = lab.story.now, { life, name } = members[i], up = life === "runs";
    const off = links.filter((link) => link.from === i || link.to === i).every((link) => link.cut);
    return [
      life === "paused" ? ["Resume", () => lab.control(i, "RESUME")] : ["Pause", () => lab.control(i, "PAUSE"), up],
      life === "dead" ? ["Restart", () => lab.control(i, "START")] : ["Kill", () => lab.control(i, "KILL")],
      ["Make leader", () => lab.lead(i), up],
      off ? ["Reconnect", () => lab.cutOff(i, false)] : ["Partition", () => lab.cutOff(i, true)],
      ["Write a value", async () => {
        const done = await lab.put(i, "written", new Date().toISOString());
        say(done ? `${name} acknowledged the write: it is committed.` : `${name} didn’t acknowledge the write. It may or may not be committed.`);
      }, up],
    ];
  }

  /** @param {number} a @param {number} b @returns {Tool[]} */
  #link(a, b) {
    const { lab } = this, { members, links } = lab.story.now;
    /** @param {number} from @param {number} to */
    const cut = (from, to) => links.some((link) => link.from === from && link.to === to && link.cut);
    /** @param {number} from @param {number} to @returns {Tool} */
    const way = (from, to) => [`${cut(from, to) ? "Restore" : "Cut"} ${members[from].name} → ${members[to].name}`, () => lab.link(from, to, { cut: !cut(from, to) })];
    const both = cut(a, b) && cut(b, a);
    return [way(a, b), way(b, a), [both ? "Restore both ways" : "Cut both ways", () => Promise.all([lab.link(a, b, { cut: !both }), lab.link(b, a, { cut: !both })])]];
  }

  /** Show the buttons for the selection. Unchanged buttons aren't rebuilt, as one may have the focus. */
  show() {
    const chosen = this.chosen(), { members } = this.lab.story.now;
    const title = !chosen ? "" : chosen.b === undefined ? members[chosen.a].name : `${members[chosen.a].name} – ${members[chosen.b].name}`;
    const tools = !chosen ? [] : chosen.b === undefined ? this.#member(chosen.a) : this.#link(chosen.a, chosen.b);
    const shown = JSON.stringify([title, tools]);
    if (shown === this.shown) return;
    this.shown = shown;
    const focused = [...this.at.children].indexOf(/** @type {Element} */ (document.activeElement));
    const buttons = [...tools, /** @type {Tool} */ (["Fix everything", () => this.lab.fixEverything()])].map(([text, act, possible = true]) => {
      const button = element("button", { className: "button tiny", type: "button", disabled: !possible }, text);
      button.addEventListener("click", () => void this.#do(act));
      return button;
    });
    this.at.replaceChildren(title ? element("b", {}, title) : element("span", { className: "small soft" }, "Select a member or a link to break it."), ...buttons);
    const again = this.at.children[focused];
    if (again instanceof HTMLElement) again.focus();
  }
}
