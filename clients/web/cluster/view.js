// Displays a Story: the captions, the diagrams, and the slider that rewinds the timeline.
import { one, write } from "../page.js";
import { drawLogs, Ring } from "./draw.js";

/** @typedef {import("./draw.js").Chosen} Chosen */
/** @typedef {import("./story.js").Moment} Moment */
/** @typedef {import("./story.js").Story} Story */

/** The minimum time between two frames. */
const FRAME_MS = 50;
/** The approximate number of time labels along the slider. */
const MARKS = 7;

const calm = matchMedia("(prefers-reduced-motion: reduce)");

/** @param {string} selector */
const svg = (selector) => one(document, selector, SVGSVGElement);

export class View {
  /** @param {Story} story @param {((chosen: Chosen) => void) | null} choose  null: nothing can be chosen */
  constructor(story, choose) {
    this.story = story;
    /** The past moment being shown, or null for the live state. @type {Moment | null} */
    this.past = null;
    /** @type {Chosen | null} */
    this.chosen = null;
    this.ring = new Ring(svg("#ring"), story.now.members.map((member) => member.name), choose && ((chosen) => {
      this.chosen = chosen;
      choose(chosen);
      this.#show();
    }));
    this.slider = one(document, "#when", HTMLInputElement);
    this.slider.addEventListener("input", () => this.wind(Number(this.slider.value)));
    one(document, "#back", HTMLElement).addEventListener("click", () => this.wind(this.#at() - 1));
    one(document, "#on", HTMLElement).addEventListener("click", () => this.wind(this.#at() + 1));
    one(document, "#live", HTMLElement).addEventListener("click", () => this.wind(Infinity));
    one(document, "#cluster", HTMLElement).hidden = false;
    let drawn = 0;
    /** @param {number} now */
    const frame = (now) => {
      requestAnimationFrame(frame);
      if (now - drawn < FRAME_MS) return;
      drawn = now;
      if (this.story.advance(performance.now())) this.#show();
      else if (!this.past && !calm.matches) this.#move();
    };
    requestAnimationFrame(frame);
    this.#show();
  }

  /** Return the index of the shown moment, or the number of moments when live. */
  #at() {
    const { moments } = this.story;
    return this.past ? Math.max(0, moments.indexOf(this.past)) : moments.length;
  }

  /** Show the moment with index `at`, or the live state if `at` is past the end. @param {number} at */
  wind(at) {
    this.past = this.story.moments[Math.max(0, at)] ?? null;
    this.#show();
  }

  #move() {
    const { story } = this, moment = this.past ?? story.now, live = !this.past && !calm.matches;
    this.ring.draw(moment, this.chosen, live ? story.clock(performance.now()) : moment.at, live);
  }

  #show() {
    const { moments, now } = this.story, moment = this.past ?? now, at = this.#at(), state = this.story.connected ? "Live" : "Disconnected";
    this.#move();
    drawLogs(svg("#logs"), moment);
    const { what, why } = this.past ?? this.story.guided ?? now;
    for (const [selector, text] of [["#what", what], ["#why", why]]) {
      // Screen readers announce every write, so unchanged text is left alone.
      if (one(document, selector, HTMLElement).textContent !== text) write(document, selector, text);
    }
    one(document, "#reads", HTMLElement).hidden = !this.story.showsReads && !moment.messages.some((message) => message.what === "read");
    write(document, "#waits", (!this.past && this.story.guided?.waits) || "");
    write(document, "#past", this.past ? `${((now.at - moment.at) / 1e6).toFixed(2)} s ago` : state);
    this.slider.max = String(moments.length);
    this.slider.value = String(at);
    this.slider.setAttribute("aria-valuetext", this.past ? moment.what : `${state}: ${moment.what}`);
    one(document, "#live", HTMLButtonElement).disabled = !this.past;
    one(document, "#back", HTMLButtonElement).disabled = !moments.length || at === 0;
    one(document, "#on", HTMLButtonElement).disabled = !this.past;
    this.#marks(at);
  }

  /** Label the slider with the moments' ages in seconds. @param {number} at */
  #marks(at) {
    const { moments, now } = this.story, last = moments.length, step = Math.max(1, Math.ceil(last / MARKS));
    const marks = [...moments.keys()].filter((i) => i % step === 0 && Math.abs(i - at) >= step / 2 && last - i >= step / 2);
    if (at < last) marks.push(at);
    const all = marks.map((i) => ({ i, text: `−${((now.at - moments[i].at) / 1e6).toFixed(i === at ? 2 : 1)} s` }));
    svg("#marks").replaceChildren(...[...all, { i: last, text: "now" }].map(({ i, text }) => {
      const made = document.createElementNS("http://www.w3.org/2000/svg", "text"), current = i === at;
      const place = { x: `${last ? (i / last) * 100 : 100}%`, y: "18", "font-size": "13", "font-weight": current ? "750" : "400", "text-anchor": i === last ? "end" : i ? "middle" : "start", class: `ink-fill${current ? " current" : ""}` };
      for (const [key, value] of Object.entries(place)) made.setAttribute(key, value);
      made.textContent = text;
      return made;
    }));
  }
}
