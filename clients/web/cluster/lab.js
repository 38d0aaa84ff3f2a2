// The actions on a demonstration cluster: faults injected through the launcher, and calls to the members.
import { ask, CallError } from "../connect.js";
import { fixEverything, slowDown, tell } from "../run/launcher.js";

/** @typedef {import("./story.js").Link} Link */
/** @typedef {import("./story.js").Story} Story */
/** @typedef {import("../run/launcher.js").Process} Process */

const encode = (/** @type {string} */ text) => btoa(text), decode = (/** @type {string} */ text) => atob(text);

export class Lab {
  /** @param {Story} story @param {Process[]} processes  the members, in the same order as in `story` */
  constructor(story, processes) {
    this.story = story;
    this.processes = processes;
    this.slowdown = 1;
    /** The factor that each member last reported; 0 if it hasn't reported since it began to run. */
    this.paces = processes.map(() => 0);
    /** False until a member or the user has set `slowdown`. */
    this.paced = false;
    /** The callback for each change of `slowdown`. @type {(slowdown: number) => void} */
    this.onPace = () => {};
  }

  /**
   * Update the lab and its story from the launcher's processes and links.
   * @param {Process[]} processes
   * @param {import("../run/launcher.js").Link[]} links
   * @param {Record<Process["state"], import("./story.js").Life>} lives
   */
  surroundings(processes, links, lives) {
    // An exited process reports no address, but restarts at its old address, so that is kept.
    this.processes = processes.map((process, i) => ({ ...process, address: process.address || this.processes[i].address }));
    this.paces = this.paces.map((pace, i) => (processes[i].state === "RUNNING" ? pace : 0));
    const number = (/** @type {string} */ name) => processes.findIndex((process) => process.name === name);
    this.story.surroundings(processes.map((process) => lives[process.state]), links
      .map(({ from, to, cut = false, latencyMs = 0 }) => ({ from: number(from), to: number(to), cut, latencyMs }))
      .filter(({ from, to }) => from >= 0 && to >= 0));
  }

  /**
   * Call a member. An error's message has the members' names in place of their ids, which the page never shows.
   * @param {number} i @param {string} method @param {object} request @param {number} [timeoutMs]
   */
  async call(i, method, request, timeoutMs) {
    const { address, token } = this.processes[i], { story } = this;
    try {
      return await ask(`${address}/kv.v1.${method}`, request, { token, timeoutMs });
    } catch (error) {
      if (error instanceof CallError) error.message = error.message.replace(/\b[0-9a-f]{16}\b/g, (id) => story.now.members[story.number(String(BigInt(`0x${id}`)))]?.name ?? id);
      throw error;
    }
  }

  /** @param {number} i @param {"PAUSE" | "RESUME" | "KILL" | "START"} action */
  async control(i, action) {
    await tell("Control", { process: this.processes[i].name, action });
  }

  /**
   * Cut, restore or delay one direction of the link between two members.
   * @param {number} from @param {number} to @param {{cut?: boolean, latencyMs?: number}} change
   */
  async link(from, to, change) {
    await tell("SetLink", { link: { from: this.processes[from].name, to: this.processes[to].name, ...change } });
  }

  /** Cut or restore all links of member `i`, in both directions. @param {number} i @param {boolean} cut */
  async cutOff(i, cut) {
    const others = [...this.processes.keys()].filter((other) => other !== i);
    await Promise.all(others.flatMap((other) => [this.link(i, other, { cut }), this.link(other, i, { cut })]));
  }

  async mend() {
    await tell("Mend", {});
  }

  /** End all faults and the slow motion. */
  async fixEverything() {
    this.#setPace(1);
    await fixEverything(this.processes);
  }

  /** @param {number} slowdown */
  #setPace(slowdown) {
    this.slowdown = slowdown;
    this.paced = true;
    this.onPace(slowdown);
  }

  /** Set the slow-motion factor on all running members. @param {number} slowdown */
  async slow(slowdown) {
    this.#setPace(slowdown);
    await slowDown(this.processes.filter(({ state }) => state === "RUNNING"), slowdown);
  }

  /**
   * Handle the slow-motion factor that member `i` reports. The page follows a change, which another tab may have
   * made. It corrects only a member that has just restarted or resumed, so that two tabs can't fight.
   * @param {number} i @param {number} slowdown
   */
  keepPace(i, slowdown) {
    const before = this.paces[i];
    if (slowdown === before || this.processes[i].state !== "RUNNING") return;
    this.paces[i] = slowdown;
    if (before || !this.paced) this.#setPace(slowdown);
    else if (slowdown !== this.slowdown) void this.slow(this.slowdown);
  }

  /** @param {number} i */
  async lead(i) {
    await this.call(this.leader() ?? i, "Cluster/TransferLeadership", { id: this.story.now.members[i].id }, 10000 * this.slowdown);
  }

  /** Return the index of the running leader with the highest term, or undefined. */
  leader() {
    const { members } = this.story.now;
    const leaders = [...members.keys()].filter((i) => members[i].role === "LEADER" && members[i].life === "runs");
    return leaders.toSorted((a, b) => members[b].term - members[a].term).at(0);
  }

  /**
   * Write through member `i`. Returns false if the write wasn't acknowledged.
   * @param {number} i @param {string} key @param {string} value @param {number} [timeoutMs]
   */
  async put(i, key, value, timeoutMs = 5000) {
    try {
      await this.call(i, "Kv/Put", { key: encode(key), value: encode(value) }, timeoutMs);
      return true;
    } catch (error) {
      if (error instanceof CallError) return false;
      throw error;
    }
  }

  /**
   * Read a key through member `i`.
   * @param {number} i
   * @param {string} key
   * @param {{maxAgeMs?: number, timeoutMs?: number}} [options]  maxAgeMs: the staleness that is allowed
   * @returns {Promise<{value: string | null, ageMs: number} | null>} null if the call fails; `value` is null for a missing key
   */
  async get(i, key, { maxAgeMs = 0, timeoutMs = 5000 } = {}) {
    try {
      const { header, entries } = await this.call(i, "Kv/Range", { key: encode(key), maxAgeMs }, timeoutMs);
      return { value: entries?.length ? decode(entries[0].value ?? "") : null, ageMs: header?.stale?.ageMs ?? 0 };
    } catch (error) {
      if (error instanceof CallError) return null;
      throw error;
    }
  }
}
