// The cluster's page as served by the launcher of `make run`. It streams the events of all members, and has
// buttons that inject faults.
import { CallError, listen } from "../connect.js";
import { one } from "../page.js";
import { linkWithSecret, membersOf, news } from "../run/launcher.js";
import { Controls } from "./controls.js";
import { Guide } from "./guide.js";
import { Lab } from "./lab.js";
import { Story } from "./story.js";
import { View } from "./view.js";

/** @typedef {import("../run/launcher.js").Process} Process */
/** @typedef {import("../run/launcher.js").System} System */

/** The delay before reconnecting to a member. */
const AGAIN_MS = 300;

/** @type {Record<Process["state"], import("./story.js").Life>} */
const LIVES = { STARTING: "starts", RUNNING: "runs", PAUSED: "paused", ENDED: "dead" };

/** Aborted when the launcher's stream has ended. */
const launcher = new AbortController();

/** Feed the events of member `i` into the story while the launcher runs, reconnecting as needed. @param {Lab} lab @param {number} i */
async function follow(lab, i) {
  while (!launcher.signal.aborted) {
    const { address, token, state } = lab.processes[i];
    try {
      if (state === "RUNNING" && address) {
        for await (const all of listen(`${address}/kv.v1.Cluster/WatchMember`, {}, { token, signal: launcher.signal })) {
          if (launcher.signal.aborted) return; // this reply was already buffered
          lab.story.take(i, all, performance.now());
          for (const { status } of all.events ?? []) if (status) lab.keepPace(i, status.slowdown ?? 1);
        }
      }
    } catch (error) {
      if (!(error instanceof CallError)) throw error; // the launcher reports the member's state
    }
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
  }
}

/** @param {System} system */
function begin(system) {
  const processes = membersOf(system.processes);
  if (!processes.some((process) => process.address)) {
    excuse("This shop’s store isn’t a Raft cluster.", "Start one with “make run LEVEL=raft”.");
    return null;
  }
  const story = new Story(processes.map((process) => process.name), true), lab = new Lab(story, processes);
  const controls = new Controls(lab, () => view.chosen, () => guide.interrupt()), view = new View(story, () => controls.show());
  const guide = new Guide(lab, view);
  for (const i of processes.keys()) void follow(lab, i);
  return { lab, controls, guide };
}

/** Show a message in place of the cluster. @param {string} what @param {string} why */
function excuse(what, why) {
  const cluster = one(document, "#cluster", HTMLElement);
  cluster.classList.add("empty");
  cluster.hidden = false;
  one(document, "#what", HTMLElement).textContent = what;
  one(document, "#why", HTMLElement).textContent = why;
}

export async function open() {
  for (const hidden of document.querySelectorAll("[data-launched]")) hidden.removeAttribute("hidden");
  for (const link of one(document, "nav", HTMLElement).querySelectorAll("a")) linkWithSecret(link);
  /** @type {ReturnType<typeof begin>} */
  let page = null;
  try {
    for await (const { system } of news({})) {
      if (!system) continue;
      page ??= begin(system);
      if (!page) return;
      page.lab.surroundings(membersOf(system.processes), system.links ?? [], LIVES);
      page.controls.show();
      page.guide.notice(system);
    }
  } catch (error) {
    const [what, why] = error instanceof CallError && error.code === "unauthenticated"
      ? ["This address lacks the secret.", "Follow “Watch the Raft cluster” in the control panel. “make run” printed the panel’s full address, including the part after the #."]
      : ["The launcher isn’t responding.", "It has probably exited, and the cluster with it. Start both again with “make run”."];
    if (!page) return excuse(what, why);
    launcher.abort();
    page.guide.interrupt();
    page.lab.story.disconnect(what, why);
    for (const control of document.querySelectorAll("#cluster [data-launched]")) control.setAttribute("hidden", "");
  }
}
