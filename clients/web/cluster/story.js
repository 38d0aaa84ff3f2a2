// The model of the cluster's page. It merges the members' events into one state, and keeps notable moments as
// a timeline that can be rewound. Each diagram is drawn from one moment. This file uses neither DOM nor
// network.

/**
 * A member's Raft role, as in kv.v1.ClusterRole.
 * @typedef {"NEW" | "LEARNER" | "FOLLOWER" | "CANDIDATE" | "LEADER" | "OUT"} Role
 */
/** @typedef {"runs" | "starts" | "paused" | "dead" | "silent"} Life */
/** @typedef {{index: number, term: number, kind: string}} Entry */
/**
 * @typedef {object} Member
 * @property {string} name       "kvd-1"
 * @property {string} id         empty until known
 * @property {Life} life
 * @property {Role} role
 * @property {number} term
 * @property {string} vote       the id of the member that it voted for, or "0"
 * @property {string} leader     the id of its leader, or "0"
 * @property {number} timerFrom  when its timer was set; it expires at `timerTo` (microseconds)
 * @property {number} timerTo
 * @property {Entry[]} log       the last entries of its log
 * @property {number} first
 * @property {number} last
 * @property {number} commit
 * @property {number} applied
 * @property {number} syncUs     the recent median time to sync its log
 * @property {number} slowdown
 */
/** @typedef {"ask" | "yes" | "no" | "entries" | "beat" | "heard" | "store" | "read"} What */
/**
 * A message in flight. `from` and `to` are member indexes.
 * @typedef {{from: number, to: number, what: What, at: number}} Message
 */
/** @typedef {{from: number, to: number, cut: boolean, latencyMs: number}} Link */
/**
 * @typedef {object} Moment
 * @property {number} at          in microseconds, on the clock of the members' machine
 * @property {Member[]} members
 * @property {Message[]} messages
 * @property {Link[]} links
 * @property {string} what        the caption: one sentence about the event
 * @property {string} why
 */

/** The limits on the kept log entries per member, moments and terms. */
const LOG_MAX = 32, MOMENTS_MAX = 400, TERMS_MAX = 100;
/** The shortest animation of a message, and the age up to which a moment includes messages, in microseconds. */
export const FLIGHT_US = 400000;
/** How long events are buffered, so that those of different members can be sorted by time. */
const DELAY_US = 100000;
/** The interval within which consecutive writes share one moment. */
const BURST_US = 300000;

/** @param {string} name @returns {Member} */
const unknown = (name) => ({
  name, id: "", life: "starts", role: "NEW", term: 0, vote: "0", leader: "0", timerFrom: 0, timerTo: 0,
  log: [], first: 1, last: 0, commit: 0, applied: 0, syncUs: 0, slowdown: 1,
});

/** Return the kind of symbol that is drawn for a kv.v1.MemberMessage. @param {any} message @returns {What} */
function whatOf(message) {
  switch (message.type) {
    case "VOTE": case "TIMEOUT_NOW": return "ask";
    case "VOTED": return message.granted ? "yes" : "no";
    case "APPEND": return message.nEntries ? "entries" : "beat";
    case "APPENDED": return Number(message.rejected ?? 0) ? "no" : "heard";
    case "INSTALL": return "store";
    case "PROPOSE": return "entries";
    default: return "read";
  }
}

/** Join the members' names: "kvd-1 and kvd-3". @param {Member[]} members */
export const list = (members) => new Intl.ListFormat("en-GB").format(members.map((member) => member.name));

export class Story {
  /** @param {string[]} names @param {boolean} whole  true if all members stream their events, false if only one does */
  constructor(names, whole) {
    this.whole = whole;
    /** @type {Moment} */
    this.now = { at: 0, members: names.map(unknown), messages: [], links: [], what: "Waiting for the members to report…", why: "" };
    /** @type {Moment[]} */
    this.moments = [];
    /** Received events that haven't been applied yet. @type {{at: number, member: number, event: any}[]} */
    this.waiting = [];
    /** The page's clock minus the members' clock, in microseconds; Infinity until known. */
    this.offset = Infinity;
    this.burst = 0;
    /** Whether to keep the messages for reads. The shop reads all the time, which would hide the rest. */
    this.showsReads = false;
    /** False from disconnect() until a member reports again. */
    this.connected = true;
    /** True if the view needs a redraw. */
    this.changed = false;
    /**
     * The guide's caption, which overrides the automatic one, and the event that the guide awaits.
     * @type {{what: string, why: string, waits?: string} | null}
     */
    this.guided = null;
    /**
     * The votes and leaders of each term, by member index.
     * @type {Map<number, {votes: Map<number, string>, leaders: Set<number>}>}
     */
    this.terms = new Map();
  }

  /** Return the votes and leaders of a term, creating the record if needed. @param {number} term */
  term(term) {
    let known = this.terms.get(term);
    if (!known) this.terms.set(term, known = { votes: new Map(), leaders: new Set() });
    if (this.terms.size > TERMS_MAX) this.terms.delete(Math.min(...this.terms.keys()));
    return known;
  }

  /**
   * Convert a page time to the members' clock, in microseconds. Returns 0 before the first report.
   * @param {number} pageMs
   */
  clock(pageMs) {
    return this.offset === Infinity ? 0 : pageMs * 1000 - this.offset;
  }

  /** @param {string | undefined} id */
  number(id) {
    return this.now.members.findIndex((member) => member.id === id && id !== "");
  }

  /** @param {number} i @param {Partial<Member>} change */
  #change(i, change) {
    const members = [...this.now.members];
    members[i] = { ...members[i], ...change };
    this.now = { ...this.now, members };
  }

  /**
   * Queue the events of a kv.v1.MemberNews from member `i`.
   * @param {number} i
   * @param {any} news
   * @param {number} pageMs  the arrival time, on the page's clock
   */
  take(i, news, pageMs) {
    const at = Number(news.nowUs);
    this.offset = Math.min(this.offset, pageMs * 1000 - at);
    if (!this.connected) this.tell(`${this.now.members[i].name} is responding again.`, "");
    this.connected = true;
    if (news.cluster) this.#cluster(i, news.cluster);
    for (const event of news.events ?? []) this.waiting.push({ at: Number(event.timeUs), member: i, event });
  }

  /**
   * Update the id and sync time of member `i` from its own report, and mark a starting member as running.
   * @param {number} i @param {any} cluster
   */
  #cluster(i, cluster) {
    const own = cluster.members?.find((/** @type {any} */ one) => one.member.id === cluster.id);
    this.#change(i, { id: cluster.id, syncUs: own?.syncP50Us ?? 0, ...(this.now.members[i].life === "starts" && { life: "runs" }) });
  }

  /**
   * Update all members but `self` from a kv.v1.ClusterState.
   * @param {number} self  the index of the member that streams its own events
   * @param {any} cluster
   */
  others(self, cluster) {
    const me = this.now.members[self];
    for (const { member, match, applied, heardMs, syncP50Us } of cluster.members ?? []) {
      const i = this.number(member.id);
      if (i < 0 || i === self) continue;
      const leads = member.id === cluster.leader, last = Number((leads ? cluster.last : match) ?? 0);
      this.#change(i, {
        life: (heardMs ?? 0) > 3000 * me.slowdown ? "silent" : "runs",
        role: leads ? "LEADER" : member.voter ? "FOLLOWER" : "LEARNER", term: Number(cluster.term ?? 0), leader: cluster.leader ?? "0",
        log: me.log.filter((entry) => entry.index <= last), first: me.first, last,
        commit: Math.min(last, Number(cluster.committed ?? 0)), applied: Number(applied ?? 0), syncUs: syncP50Us ?? 0,
      });
    }
  }

  /** Set the members' ids, before any events arrive. @param {string[]} ids */
  identify(ids) {
    ids.forEach((id, i) => this.#change(i, { id }));
  }

  /**
   * Apply the launcher's process states and links, and add captions for the changes.
   * @param {Life[]} lives @param {Link[]} links
   */
  surroundings(lives, links) {
    const before = this.now;
    lives.forEach((life, i) => {
      if (before.members[i].life !== life) this.#change(i, { life, ...(life === "dead" && { role: /** @type {Role} */ ("OUT"), syncUs: 0 }) });
    });
    this.now = { ...this.now, links };
    this.changed = true;
    const changed = lives.map((life, i) => ({ name: before.members[i].name, life, was: before.members[i].life })).filter((one) => one.life !== one.was);
    for (const { name, life, was } of changed) {
      if (life === "dead") this.tell(`${name} is down.`, "Its log, term and vote are safe on disk. The others notice only that its messages have stopped.");
      else if (life === "paused") this.tell(`${name} is paused.`, "Its connections stay open, so the others can’t tell it from a slow member. It notices nothing itself.");
      else if (was === "paused") this.tell(`${name} has resumed.`, "Its state may be out of date. If a new term has begun, the first message it receives will say so.");
      else if (life === "runs" && was === "starts" && before.at) this.tell(`${name} has restarted.`, "It has read its log, term and vote from disk, and waits for a leader as a follower.");
    }
    const broken = links.filter((link) => link.cut && !before.links.some((old) => old.from === link.from && old.to === link.to && old.cut));
    if (broken.length) {
      const [{ from, to }] = broken;
      this.tell(broken.length === 1 ? `${before.members[from].name} can no longer reach ${before.members[to].name}.` : "Several links are cut.",
        "A member can’t see that a link is cut. It only stops receiving messages or replies.");
    }
  }

  /**
   * Record that reports have stopped, so that the last one isn't shown as the present state.
   * @param {string} what @param {string} why
   */
  disconnect(what, why) {
    if (!this.connected) return;
    this.connected = false;
    this.waiting = [];
    this.guided = null;
    this.now = { ...this.now, messages: [], members: this.now.members.map((member) => ({ ...member, life: "silent" })) };
    this.tell(what, why);
  }

  /** Return true once every running, streaming member has reported, so the timeline starts with a full state. */
  #known() {
    return this.now.at > 0 && (!this.whole || this.now.members.every((member) => member.life !== "runs" || member.term > 0));
  }

  /**
   * Set the caption, and record the current state as a moment once the timeline has started.
   * @param {string} what @param {string} why
   */
  tell(what, why) {
    this.changed = true;
    this.now = { ...this.now, what, why };
    if (!this.moments.length && !this.#known()) return;
    this.moments.push({ ...this.now, messages: this.now.messages.filter((message) => message.at > this.now.at - FLIGHT_US) });
    if (this.moments.length > MOMENTS_MAX) this.moments.shift();
  }

  /** Set the text that says which event the guide is waiting for. @param {string} waits */
  wait(waits) {
    if (!this.guided || this.guided.waits === waits) return;
    this.guided.waits = waits;
    this.changed = true;
  }

  /** Apply all events that are due. Returns true if the view needs a redraw. @param {number} pageMs */
  advance(pageMs) {
    const changed = this.#happen(pageMs) || this.changed;
    this.changed = false;
    return changed;
  }

  /** @param {number} pageMs */
  #happen(pageMs) {
    const until = this.clock(pageMs) - (this.whole ? DELAY_US : 0);
    const due = this.waiting.filter((one) => one.at <= until).toSorted((a, b) => a.at - b.at);
    if (!due.length) return false;
    this.waiting = this.waiting.filter((one) => one.at > until);
    for (const { at, member, event } of due) {
      this.now = { ...this.now, at: Math.max(at, this.now.at) };
      if (event.status) this.#status(member, event.status);
      else if (event.entry) this.#entry(member, event.entry);
      else this.#message(member, event);
    }
    const old = this.now.at - 10 * FLIGHT_US;
    if (this.now.messages.length > 50) this.now = { ...this.now, messages: this.now.messages.filter((message) => message.at > old) };
    return true;
  }

  /** @param {number} i @param {any} entry */
  #entry(i, { index, term, kind = "EMPTY" }) {
    const member = this.now.members[i], at = Number(index);
    const log = [...member.log.filter((old) => old.index < at), { index: at, term: Number(term), kind }].slice(-LOG_MAX);
    this.#change(i, { log, last: at });
    if (member.role !== "LEADER" || kind !== "WRITES" || this.now.at < this.burst + BURST_US) return;
    this.burst = this.now.at;
    this.tell(`A client writes: ${member.name} appends entry ${at} to its log.`,
      "The entry is committed once a majority has it on disk. Only then does the client get a reply.");
  }

  /** @param {number} i @param {any} status */
  #status(i, status) {
    const before = this.now.members[i], first = Number(status.first ?? 0), last = Number(status.last ?? 0);
    const timerTo = Number(status.timerUs ?? 0);
    /** @type {Member} */
    const after = {
      // A member's last events may be applied after the launcher has reported its end.
      ...before, role: before.life === "dead" ? "OUT" : status.role ?? "NEW", term: Number(status.term ?? 0), vote: status.vote ?? "0", leader: status.leader ?? "0",
      ...(timerTo !== before.timerTo && { timerFrom: this.now.at, timerTo }),
      log: before.log.filter((entry) => entry.index <= last && entry.index >= first), first, last,
      commit: Number(status.committed ?? 0), applied: Number(status.applied ?? 0), slowdown: status.slowdown ?? 1,
      life: before.life === "starts" || before.life === "silent" ? "runs" : before.life,
    };
    this.#change(i, after);
    if (after.vote !== "0") this.term(after.term).votes.set(i, after.vote);
    if (status.role === "LEADER") this.term(after.term).leaders.add(i);
    this.#narrate(before, after);
    if (!this.moments.length) this.tell(this.now.what, this.now.why);
  }

  /** Add a caption if the change in a member's status is notable. @param {Member} before @param {Member} after */
  #narrate(before, after) {
    const { name, role, term } = after, known = before.term > 0;
    if (known && role === "CANDIDATE" && (before.role !== role || before.term !== term)) this.#candidate(before, after);
    else if (known && role === "LEADER" && before.role !== role) {
      this.tell(`${name} is elected leader for term ${term}.`,
        "A majority voted for it. It appends a no-op entry in its new term: committing that entry also commits all earlier ones.");
    } else if (before.role === "LEADER" && role !== "LEADER") {
      this.tell(`${name} steps down.`, term > before.term
        ? `It has seen term ${term}. Any member that sees a higher term becomes a follower.`
        : "It has lost contact with the majority, which may have elected another leader by now.");
    } else if (known && role === "LEADER" && after.log.some((entry) => entry.index > before.commit && entry.index <= after.commit && entry.kind === "WRITES")) {
      this.#committed(after);
    } else if (after.leader !== before.leader && (role === "LEADER" || !this.whole)) { // followers would repeat it
      const leader = this.now.members[this.number(after.leader)];
      if (leader) this.tell(`${leader.name} is the leader in term ${term}.`, "It sends regular heartbeats. Each one resets the followers’ election timers.");
    }
  }

  /** Describe a candidate: its pre-vote keeps the term, and its election starts a new one. @param {Member} before @param {Member} after */
  #candidate(before, after) {
    const { name, term } = after, again = before.role === "CANDIDATE" && before.vote === after.id;
    if (term === before.term) {
      this.tell(`${name}’s election timer has expired: it becomes a candidate.`,
        "It first holds a pre-vote, and starts a new term only if a majority would vote for it. That keeps it from deposing a healthy leader.");
    } else {
      this.tell(again ? `${name} didn’t win term ${before.term}, and starts an election for term ${term}.` : `${name} starts an election for term ${term}.`,
        again ? "Each member votes once per term. Election timeouts are randomised, so one candidate soon gets ahead."
          : "It votes for itself, and sends RequestVote to the others.");
    }
  }

  /** @param {Member} leader */
  #committed(leader) {
    const have = this.now.members.filter((member) => member.life !== "dead" && member.last >= leader.commit);
    const what = `Entry ${leader.commit} is committed.`, why = `${list(have)} ${have.length === 1 ? "has" : "have"} it, which is a majority. The commit index advances, and the entry can never be overwritten.`;
    if (this.burst && this.now.at < this.burst + BURST_US) {
      const last = this.moments.at(-1); // a burst of writes keeps only its last commit
      if (last?.what.startsWith("Entry ")) this.moments.pop();
    }
    this.tell(what, why);
  }

  /** @param {number} i @param {any} event */
  #message(i, event) {
    const message = event.sent ?? event.received, peer = this.number(message.peer), what = whatOf(message);
    if (peer < 0 || (what === "read" && !this.showsReads)) return;
    if (event.sent || !this.whole) {
      const [from, to] = event.sent ? [i, peer] : [peer, i];
      this.now = { ...this.now, messages: [...this.now.messages, { from, to, what, at: this.now.at }] };
    }
    const { members } = this.now;
    if (event.received && message.type === "VOTED" && members[i].role === "CANDIDATE") {
      const free = message.preVote ? ["has no leader either", "is still in contact with a leader"]
        : ["hasn’t voted for another candidate in this term", "has already voted in this term"];
      this.tell(`${members[peer].name} ${what === "yes" ? "grants" : "denies"} ${members[i].name} its ${message.preVote ? "pre-vote" : "vote"}.`, what === "yes"
        ? `It ${free[0]}, and the candidate’s log is at least as up to date as its own.`
        : `It ${free[1]}, or its log is more up to date than the candidate’s.`);
    } else if (event.sent && what === "store") {
      this.tell(`${members[peer].name} is too far behind, so it gets a snapshot.`,
        `${members[i].name} has compacted its log, and no longer has the missing entries. It sends a snapshot of its state instead.`);
    }
  }
}
