// The cluster's page as served by one member. It shows that member's event stream, and the leader's view of
// the other members. It needs an operator's token.
//
// The token is kept only in the page's memory.
import { ask, CallError, listen } from "../connect.js";
import { complain, one } from "../page.js";
import { Story } from "./story.js";
import { View } from "./view.js";

/** The interval for polling the leader, and the delay before reopening a lost stream. */
const ASK_MS = 1000, AGAIN_MS = 1000;
/** A member that sends nothing for this long counts as not responding. Even an idle one reports four times a second. */
const SILENCE_MS = 5000;

/** @param {number} ms */
const wait = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Derive member names from addresses: "kvd-2" from ipc://kvd-2.socket, "kv-b" from
 * tls+tcp://kv-b.example:7000. If the names aren't all unique, short and free of a leading digit, return n1,
 * n2 and so on.
 * @param {string[]} addresses
 */
function namesOf(addresses) {
  const names = addresses.map((address) => /([^/:.]*)[^/]*$/.exec(address)?.[1] ?? "");
  const tell = new Set(names).size === names.length && names.every((name) => /^[^\d].{0,9}$/.test(name));
  return tell ? names : names.map((_, i) => `n${i + 1}`);
}

/** Fetch this member's own view of the cluster. @param {string} token */
const cluster = (token) => ask("../kv.v1.Cluster/GetCluster", { alone: true }, { token });

/**
 * Poll the leader for the other members' state, for ever.
 * @param {Story} story @param {number} self @param {string} token
 */
async function othersFollow(story, self, token) {
  for (;;) {
    try {
      story.others(self, await ask("../kv.v1.Cluster/GetCluster", {}, { token }));
    } catch (error) {
      if (!(error instanceof CallError)) throw error; // follow() reports an unreachable server
    }
    await wait(ASK_MS);
  }
}

/**
 * Feed this member's events into the story. Throws a CallError if the stream breaks or falls silent: a member that
 * hangs keeps its connections open.
 * @param {Story} story @param {number} self @param {string} token
 */
async function watch(story, self, token) {
  const silence = new AbortController(), arm = () => setTimeout(() => silence.abort(), SILENCE_MS);
  let timer = arm();
  try {
    for await (const news of listen("../kv.v1.Cluster/WatchMember", {}, { token, signal: silence.signal })) {
      clearTimeout(timer);
      timer = arm();
      story.take(self, news, performance.now());
    }
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Display this member's events for ever, reopening the stream when it ends.
 * @param {any} state @param {string} token
 */
async function follow(state, token) {
  const members = state.members ?? [], ids = members.map((/** @type {any} */ one) => one.member.id), self = ids.indexOf(state.id);
  const story = new Story(namesOf(members.map((/** @type {any} */ one) => one.member.address ?? "")), false);
  story.identify(ids);
  void new View(story, null);
  void othersFollow(story, self, token);
  for (;;) {
    try {
      await watch(story, self, token);
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      story.disconnect("This server isn’t responding.", "Try this page on another member.");
    }
    await wait(AGAIN_MS);
  }
}

/** A copy of the constant in rpcrt/text/phrases.h. */
const SAYS_OTHER_ORIGIN = "pages of";

/** Return the user's message for a failed first call. @param {unknown} error */
function excuse(error) {
  const { code, message } = error instanceof CallError ? error : { code: "", message: "" };
  if (message.startsWith(SAYS_OTHER_ORIGIN)) return `This server isn’t set up for this address. Start it with --http-origin ${location.origin}`;
  return code === "unauthenticated" ? "This server doesn’t recognise that token." : code === "permission_denied" ? "That isn’t an operator’s token." : "This server isn’t responding.";
}

/** Show the token form, and start the page once a token is accepted. */
export function open() {
  const form = one(document, "#enter", HTMLFormElement), input = one(form, "#token", HTMLInputElement);
  form.hidden = false;
  input.focus();
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const token = input.value.trim();
    try {
      const state = await cluster(token);
      if (!state.members) {
        complain(one(form, "#token-error", HTMLElement), "This server hasn’t joined a cluster yet.", input);
        return;
      }
      form.remove();
      void follow(state, token);
    } catch (error) {
      complain(one(form, "#token-error", HTMLElement), excuse(error), input);
    }
  });
}
