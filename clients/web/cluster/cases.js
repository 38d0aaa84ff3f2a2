// The cases of "What happens when…". Each breaks something, and returns a claim checked against the members.
// Preconditions that a slow machine may miss go through Scene.need() or Scene.until(), so that missing one
// doesn't count as a false claim.

/** @typedef {import("./guide.js").Scene} Scene */
/** A case's claim, and whether it holds. @typedef {[claim: string, holds: boolean]} Outcome */
/** @typedef {{title: string, when: string, play: (scene: Scene) => Promise<Outcome>, reads?: boolean}} Case  reads: show the messages for reads */

/** The timeout for reads and writes that are expected to fail. */
const PATIENCE_MS = 1500;

/** Return a value that no earlier case has written. */
const fresh = () => `${Date.now()}`;

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function voteSplit(scene) {
  const { lab, members: { length: n } } = scene, a = await scene.leader(), [leader, b] = scene.others(a);
  const name = (/** @type {number} */ i) => scene.members[i].name;
  // Two followers may be connected in one direction only, and then one of them wins by a round trip. A former
  // leader is connected to its follower in both directions.
  await lab.lead(leader);
  await scene.leader(0, [leader]);
  await scene.calm();
  const { term } = scene.members[leader];
  await scene.say(`The link between ${name(a)} and ${name(b)} is slow.`, `When the leader, ${name(leader)}, crashes, each may become a candidate before it hears from the other.`);
  const latencyMs = 1000; // above the spread of the election timeouts, below the time to detect a lost connection
  await Promise.all([lab.link(a, b, { latencyMs }), lab.link(b, a, { latencyMs })]);
  await scene.read;
  await lab.control(leader, "KILL");
  const [split, { votes }] = await scene.until("both have voted", () => [...scene.story.terms].find(([t, record]) =>
    t > term && [a, b].every((i) => record.votes.has(i))), { far: () => scene.terms([a, b]) });
  scene.need("both are candidates in the same term", [a, b].every((i) => votes.get(i) === scene.members[i].id));
  await scene.say(`Both are candidates in term ${split}, and each votes for itself.`, `Each has one vote out of ${n}, and a majority is two. A member votes once per term, so neither can win. Both try again after a randomised election timeout.`);
  await Promise.all([lab.link(a, b, { latencyMs: 0 }), lab.link(b, a, { latencyMs: 0 })]);
  const winner = await scene.leader(split), won = scene.members[winner].term;
  await scene.say(`${name(winner)} wins the election for term ${won}.`, "Its RequestVote arrived before the other candidate timed out.");
  await lab.control(leader, "START");
  await scene.calm();
  return [`term ${split} had no leader, and term ${won} had exactly one.`, scene.story.term(split).leaders.size === 0 && scene.story.term(won).leaders.size === 1];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function leaderCutOff(scene) {
  const { lab } = scene, old = await scene.leader(), { name, term } = scene.members[old], value = fresh();
  await scene.say(`The leader, ${name}, is partitioned from both followers.`, "It doesn’t know that. It keeps sending heartbeats, but gets no replies.");
  await lab.cutOff(old, true);
  const alone = lab.put(old, "cut-off", "by the old leader", PATIENCE_MS * lab.slowdown);
  const next = await scene.leader(term, scene.others(old)), there = scene.members[next].name;
  await scene.say(`${there} is elected leader for term ${scene.members[next].term}.`, `Two of three members are a majority. ${name} may still consider itself the leader, but it can’t commit anything.`);
  await scene.put(next, "cut-off", value);
  const refused = !await alone;
  await scene.say(`Clients write to both: ${there} acknowledges, but ${name} doesn’t.`, "A write is acknowledged once a majority has its log entry. One of three isn’t a majority.");
  await lab.cutOff(old, false);
  await scene.calm();
  return [`${name} acknowledged nothing while partitioned, and now has ${there}’s write.`, refused && await scene.get(old, "cut-off") !== null];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function oldValueRefused(scene) {
  const { lab } = scene, old = await scene.leader(), { name, term } = scene.members[old], before = fresh(), after = `${before} and more`;
  await scene.put(old, "price", before);
  await scene.get(old, "price");
  await scene.calm();
  await scene.say(`All members have the same value. Then ${name} is partitioned.`, "It keeps its copy, but can’t know whether that is still current.");
  await lab.cutOff(old, true);
  const next = await scene.leader(term, scene.others(old)), there = scene.members[next].name;
  await scene.put(next, "price", after);
  await scene.say(`${there} is the new leader, and commits a new value.`, `${name} still has the old value. Now a client reads from it.`);
  const latest = await lab.get(old, "price", { timeoutMs: PATIENCE_MS }), aged = scene.need(`${name} serves the stale value`, await lab.get(old, "price", { maxAgeMs: 600000 }));
  await scene.say(`${name} doesn’t serve the read.`, `A linearisable read needs a majority to confirm the leader. Only a client that accepts stale data gets the old value, marked as up to ${(aged.ageMs / 1000).toFixed(1)} s old.`);
  await lab.cutOff(old, false);
  await scene.calm();
  return [`${name} never returned the stale value as current.`, latest === null && aged.value === before && aged.ageMs > 0 && await scene.get(old, "price") === after];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function wholeStore(scene) {
  const { lab } = scene, leader = await scene.leader(), [slow] = scene.others(leader), { name } = scene.members[slow], { name: there } = scene.members[leader];
  await scene.say(`${name} crashes, and the majority carries on without it.`, `${there} compacts its log: once ${name} has been silent for a while, it discards old entries that it has already applied.`);
  await lab.control(slow, "KILL");
  await scene.until(`${name} is down`, () => scene.members[slow].life === "dead");
  // The margin covers entries that the member wrote but didn't report before it was killed.
  const missing = scene.members[slow].last + 10;
  await scene.until(`${there} discards entry ${missing}`, () => scene.members[leader].first > missing || void lab.put(leader, "many", fresh()), { timeoutMs: 60000, far: () => `its log starts at index ${scene.members[leader].first}` });
  await scene.say(`${there} has discarded entry ${missing}.`, `Its log now starts at index ${scene.members[leader].first}, but ${name} needs earlier entries.`);
  const value = fresh();
  await scene.put(leader, "missed", value);
  await lab.control(slow, "START");
  await scene.until(`${name} installs a snapshot`, () => scene.members[slow].first > missing, { timeoutMs: 30000, far: () => `its log ends at index ${scene.members[slow].last}, and ${there}’s starts at ${scene.members[leader].first}` });
  await scene.say(`${name} installs a snapshot from ${there}.`, "The snapshot replaces its state. After that, it receives log entries again.");
  await scene.calm();
  return [`${name} has caught up, although the entries it missed were discarded.`, scene.members[slow].first > missing && await scene.get(slow, "missed") === value];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function writeLost(scene) {
  const { lab } = scene, old = await scene.leader(), { name, term } = scene.members[old], key = `lost-${fresh()}`;
  // This write makes the next one quick, which matters because an isolated leader soon steps down.
  await scene.put(old, "before", fresh());
  await scene.say(`Messages from the leader, ${name}, stop arriving.`, "Then a client sends it a write.");
  await Promise.all(scene.others(old).map((other) => lab.link(old, other, { cut: true })));
  const answer = lab.put(old, key, "never", PATIENCE_MS * lab.slowdown);
  await lab.cutOff(old, true); // or the next leader could overwrite the entry before the page sees it
  const entry = await scene.until(`${name} appends the entry`, () => scene.members[old].log.findLast((one) => one.index > scene.members[old].commit && one.kind === "WRITES"), { timeoutMs: 5000 });
  await lab.control(old, "KILL");
  await scene.say(`${name} crashes before it has replicated entry ${entry.index}.`, "The entry is on one disk out of three, so it isn’t committed. The client has had no acknowledgement.");
  const next = await scene.leader(term, scene.others(old)), there = scene.members[next].name;
  await scene.say(`${there} is elected without that entry, and appends its own.`, "Neither of the remaining members has ever seen it.");
  await scene.put(next, "after", fresh());
  await lab.mend();
  await scene.calm();
  const now = scene.need(`entry ${entry.index} is overwritten`, scene.members[old].log.find((one) => one.index === entry.index && one.term > entry.term));
  await scene.say(`${name} restarts, and its entry ${entry.index} is overwritten.`, `The entry from term ${entry.term} conflicted with the leader’s, from term ${now.term}. Now all logs match.`);
  return ["the uncommitted write is gone, and was never acknowledged.", !await answer && await scene.get(old, key) === null];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function twoDie(scene) {
  const { lab } = scene, leader = await scene.leader(), [left, other] = scene.others(leader), { name } = scene.members[left], value = fresh();
  await scene.put(leader, "kept", value);
  await scene.calm();
  await scene.say(`Two of three members crash. Only ${name} is left.`, "It becomes a candidate again and again, but its own vote isn’t a majority.");
  await Promise.all([leader, other].map((i) => lab.control(i, "KILL")));
  await scene.until("both are down", () => [leader, other].every((i) => scene.members[i].life === "dead"));
  const written = await lab.put(left, "kept", "by one alone", PATIENCE_MS), read = await lab.get(left, "kept", { timeoutMs: PATIENCE_MS });
  await scene.say(`${name} serves neither writes nor reads.`, "It can’t tell a crash from a partition. The other two might be running, and committing new entries.");
  await lab.mend();
  await scene.calm();
  const after = await scene.get(left, "kept");
  return ["the minority acknowledged nothing, and no committed write was lost.", !written && read === null && (after === value || after === "by one alone")];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function oneWay(scene) {
  const { lab } = scene, leader = await scene.leader(), [deaf] = scene.others(leader), { name } = scene.members[deaf], { name: there, term } = scene.members[leader];
  await scene.say(`Messages from ${there} no longer reach ${name}, but the reverse still works.`, "A link can fail in one direction, because of a full queue or a bad firewall rule.");
  await lab.link(leader, deaf, { cut: true });
  await scene.until(`${name} becomes a candidate`, () => scene.members[deaf].role === "CANDIDATE");
  await scene.say(`${name} gets no heartbeats, and becomes a candidate.`, `The others are still in contact with ${there}, so they grant no votes. Otherwise one bad link could disrupt the whole cluster.`);
  await scene.put(leader, "one-way", fresh());
  await scene.wait(1000 * lab.slowdown);
  const stayed = scene.members[leader].role === "LEADER" && scene.members[leader].term === term;
  if (lab.leader() !== deaf) scene.need(`${there} stays the leader`, stayed);
  await scene.say(`${scene.members[lab.leader() ?? leader].name} is the leader, and still commits writes.`, "Two of three members can reach each other, and they are a majority.");
  await lab.link(leader, deaf, { cut: false });
  await scene.calm();
  return [`${there} stayed the leader while ${name} couldn’t hear it.`, stayed];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function leaderPaused(scene) {
  const { lab } = scene, old = await scene.leader(), { name, term } = scene.members[old], before = fresh(), after = `${before} and more`;
  await scene.put(old, "paused", before);
  await scene.calm();
  await scene.say(`The leader, ${name}, is paused.`, "This happens when a machine swaps heavily, or a virtual machine is migrated. The process notices nothing.");
  await lab.control(old, "PAUSE");
  const next = await scene.leader(term, scene.others(old)), there = scene.members[next].name;
  await scene.put(next, "paused", after);
  await scene.say(`${there} is the new leader, and commits a new value.`, `${name} doesn’t know that. It is about to resume, and a client will read from it at once.`);
  await scene.read;
  await lab.control(old, "RESUME");
  const read = await lab.get(old, "paused");
  await scene.say(`${name} ${read?.value === after ? "returns the new value" : "rejects the read"}.`, "It still considered itself the leader. But a leader checks with a majority before each read, so it learnt of the new term.");
  await scene.calm();
  return [`${name} didn’t return the stale value from before its pause.`, read?.value !== before];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function handOver(scene) {
  const { lab } = scene, old = await scene.leader(), [next] = scene.others(old), { name, term } = scene.members[old], { name: there } = scene.members[next];
  await scene.say(`${name} is asked to transfer its leadership to ${there}.`, "A leader also does this when it is stopped for an upgrade. It avoids waiting for an election timeout.");
  await lab.lead(next);
  await scene.until(`${there} is elected`, () => scene.lab.leader() === next);
  await scene.put(next, "handed-over", fresh());
  const { term: now } = scene.members[next];
  scene.need("the first election succeeds", now === term + 1);
  await scene.say(`${there} is elected leader for term ${now}.`, `${name} brought ${there}’s log up to date, then told it to start an election at once (TimeoutNow).`);
  await scene.calm();
  return [`it took one election, and ${there} won it.`, scene.story.term(now).leaders.size === 1];
}

/** @param {Scene} scene @returns {Promise<Outcome>} */
async function allDie(scene) {
  const { lab } = scene, leader = await scene.leader(), value = fresh();
  await scene.put(leader, "survives", value);
  await scene.say("A write is committed. Then all three members crash.", "As in a power cut, everything in memory is lost.");
  await Promise.all([...scene.members.keys()].map((i) => lab.control(i, "KILL")));
  await scene.until("all members are down", () => scene.members.every((one) => one.life === "dead"));
  await scene.say("The whole cluster is down.", "Each member’s persistent state is on disk: its log, its current term and its vote.");
  await scene.read;
  await lab.mend();
  await scene.calm();
  return ["the committed write has survived.", await scene.get(await scene.leader(), "survives") === value];
}

/** @type {Case[]} */
export const CASES = [
  { title: "The vote is split", when: "the vote is split", play: voteSplit },
  { title: "The leader is partitioned", when: "the leader is partitioned from its followers", play: leaderCutOff },
  { title: "A read would be stale", when: "a client reads from a member with a stale value", play: oldValueRefused, reads: true },
  { title: "A follower needs a snapshot", when: "a follower needs entries that the leader has discarded", play: wholeStore },
  { title: "An uncommitted entry is lost", when: "the leader crashes with an uncommitted entry", play: writeLost },
  { title: "The majority crashes", when: "two of three members crash", play: twoDie },
  { title: "A link fails one way", when: "a follower stops hearing from the leader", play: oneWay },
  { title: "The leader is paused", when: "the leader is paused for a while", play: leaderPaused, reads: true },
  { title: "Leadership is transferred", when: "the leader transfers its leadership", play: handOver },
  { title: "All members crash", when: "all members crash at once", play: allDie },
];
