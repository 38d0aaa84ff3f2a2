// The explorer: browse a server's methods, and call them. All URLs are relative to the page.
import { program } from "./c.js";
import { Call } from "./call.js";
import { button, byId, make, messageOf, paragraphs, press } from "./dom.js";
import { InputError } from "./form.js";
import { History } from "./history.js";
import { MethodList, streamKind } from "./methods.js";
import { Draft, MetadataEditor } from "./request.js";
import { showCall, showReplyType, showSentToken } from "./response.js";
import { Schema } from "./schema.js";
import { curl, curlBase, rpcctl, variablesNote } from "./shell.js";
import { Censor, escapeInvisible, parse, Secret } from "./values.js";

/** @typedef {import("./schema.js").Method} Method */
/** @typedef {import("./shell.js").Server} Server */
/** @typedef {import("./values.js").Metadata} Metadata */

/** The longest request, in URL-encoded characters, that is put in the address bar. */
const LINK_SIZE_MAX = 8000;
/** @type {Record<string, (plan: import("./shell.js").Plan) => string>} */
const WRITERS = { rpcctl, curl, c: program };

/** @param {string} id */
const part = (id) => byId(id, HTMLElement);
const token = byId("token", HTMLInputElement), deadline = byId("deadline", HTMLInputElement), submit = byId("call", HTMLButtonElement);

/** Encode a draft for a link, without its secrets; "" if it is empty or invalid. @param {Method} method @param {Draft} draft */
function queryOf(method, draft) {
  try {
    const request = new Censor(method.schema).message(method.requestName, draft.read().value);
    return encodeURIComponent(JSON.stringify(request) ?? "{}").replace(/^%7B%7D$/, "");
  } catch {
    return "";
  }
}

class Explorer {
  /**
   * The draft request and the latest call of each method. `query` is the request in the draft's latest link,
   * and `edited` is true if the draft has changed since the call.
   * @type {Map<Method, {draft: Draft, query?: string, call?: Call, edited?: boolean}>}
   */
  #states = new Map();
  #metadata = new MetadataEditor(part("metadata"), part("add-metadata"));
  #writer = "rpcctl";
  #frame = 0;

  /** @param {Server} server @param {Method[]} methods */
  constructor(server, methods) {
    this.server = server;
    this.method = methods[0];
    this.list = new MethodList(methods);
    this.history = new History(server.address ?? location.origin, (past, call) => this.#openPast(past, call));
    this.#listen();
    this.#openLink();
  }

  get #state() {
    const state = this.#states.get(this.method) ?? { draft: new Draft(this.method) };
    this.#states.set(this.method, state);
    return state;
  }

  // -- method selection

  /** Show the method and request that the page's address names. This never starts a call. */
  #openLink() {
    const [, path, query] = /^#\/?([^?]*)\??(.*)/.exec(location.hash) ?? [];
    const method = this.list.methods.find((one) => one.path === path);
    let problem = path && !method ? `This server has no method ${path}.` : "";
    if (method && query !== this.#states.get(method)?.query) {
      this.#states.delete(method); // its call stays in the history
      try {
        this.#states.set(method, { draft: new Draft(method, parse(decodeURIComponent(query) || "{}")) });
      } catch {
        problem = "The request in this link is damaged.";
      }
    }
    this.#open(method ?? this.method, problem, Boolean(problem));
  }

  /** @param {import("./history.js").Past} past @param {Call} [call] */
  #openPast(past, call) {
    const method = this.list.methods.find(({ path }) => path === past.path);
    if (!method) return this.#open(this.method, `This server has no method ${past.path}.`);
    this.#states.set(method, { draft: new Draft(method, past.request), call });
    this.#metadata.write(past.metadata);
    deadline.value = past.deadlineMs ? String(past.deadlineMs) : "";
    history.pushState(null, "", `#${method.path}`);
    this.#open(method, past.hidden.length ? `Not kept in the history: ${past.hidden.join(", ")}.` : "");
    part("name").focus();
  }

  /** @param {Method} method @param {string} [note] @param {boolean} [keepAddress] so that the user can correct it */
  #open(method, note = "", keepAddress = false) {
    const [first, ...rest] = paragraphs(method.comment);
    this.method = method;
    this.list.select(method);
    document.title = `${method.name} · ${part("address").textContent}`;
    part("menu").ariaExpanded = "false";
    part("name").textContent = method.name;
    part("tags").replaceChildren(method.service.name, ...[streamKind(method), method.readOnly ? "read-only" : ""].filter(Boolean).map((tag) => make("span", {}, tag)));
    part("about").replaceChildren(first ?? "", rest.length ? make("details", {}, make("summary", {}, "More"), ...rest) : "");
    part("editor").replaceChildren(this.#state.draft.root);
    part("input").scrollTop = 0;
    this.#edited();
    if (!keepAddress) this.#showLink();
    if (note) part("note").textContent = note;
    if (!this.#state.call) showReplyType(method);
    this.#showCall();
  }

  // -- the request

  /** The token to send; empty if there is none, or the metadata has its own authorization. */
  get #bearer() {
    return this.#metadata.has("authorization") ? "" : token.value.trim().replace(/^Bearer /i, "");
  }

  /** Return the input to send, and a `plan` of it without secrets. Throws an InputError. */
  #read() {
    const { method, server } = this, { value, text } = this.#state.draft.read(), metadata = this.#metadata.read();
    const censor = new Censor(method.schema), bearer = this.#bearer, deadlineMs = Number(deadline.value);
    if (!/^\d{0,9}$/.test(deadline.value)) throw new InputError(deadline, "The deadline is a number of milliseconds.");
    if (/[^ -~]/.test(bearer)) throw new InputError(token, "A token has ASCII characters only.");
    const plan = { server, method, request: censor.message(method.requestName, value), metadata: censor.metadata(metadata), token: Boolean(bearer), deadlineMs };
    if (bearer) metadata.push(["authorization", `Bearer ${bearer}`]);
    if (deadlineMs) metadata.push(["connect-timeout-ms", String(deadlineMs)]);
    return { text, headers: metadata, plan, secrets: censor.found, unknown: censor.unknown };
  }

  #edited() {
    const state = this.#state;
    part("problem").textContent = part("variables").textContent = "";
    for (const control of document.querySelectorAll("[aria-invalid]")) control.ariaInvalid = null;
    press(part("modes"), state.draft.mode);
    press(part("writers"), this.#writer);
    part("copy").textContent = "Copy";
    showSentToken(this.#bearer);
    try {
      const { plan, secrets } = this.#read(), extras = plan.metadata.length + Number(plan.deadlineMs > 0);
      part("extras").textContent = extras ? `(${extras})` : "";
      const code = part("code").textContent = WRITERS[this.#writer](plan);
      part("variables").textContent = variablesNote(code, secrets);
    } catch (error) {
      part("code").textContent = `# ${error instanceof InputError ? escapeInvisible(error.message) : "The request doesn't match the .proto."}`;
    }
    this.#showTitle();
  }

  /** Make the address bar link to the draft, or say why it can't. Browsers limit how often, so not at each keystroke. */
  #showLink() {
    const state = this.#state, query = queryOf(this.method, state.draft), fits = query.length <= LINK_SIZE_MAX;
    state.query = fits ? query : "";
    const hash = `#${this.method.path}${state.query && `?${state.query}`}`;
    part("note").textContent = fits ? "" : "This request is too long for a link, so the address names only the method.";
    try {
      if (hash !== location.hash) history.replaceState(null, "", hash);
    } catch {
      // Safari limits the rate of changes. The next edit or call updates the address.
    }
  }

  /** Mark a response that belongs to another request than the draft. A client stream has many requests. */
  #showTitle() {
    const { call, edited } = this.#state;
    part("response-title").textContent = call && edited && !this.method.clientStreams ? "Response before the edit" : "Response";
  }

  /** Run an action, and display any error that it throws. @param {() => void} action */
  #attempt(action) {
    try {
      action();
    } catch (error) {
      part("problem").textContent = messageOf(error);
      if (!(error instanceof InputError)) return;
      error.control.closest("details")?.setAttribute("open", "");
      error.control.ariaInvalid = "true";
      error.control.focus();
    }
  }

  // -- calls

  /** Start a call, or send the next message. @param {boolean} [empty] start a stream without a message */
  #submit(empty = false) {
    const state = this.#state, { method } = this;
    if (state.call?.code === "" && !state.call.sending) return;
    const { text, headers, plan, secrets, unknown } = this.#read();
    this.#edited();
    this.#showLink();
    // The server would end the whole stream for one misspelt field.
    if (method.clientStreams && !empty && unknown.length > 0) throw new Error(`Not sent: ${method.requestName} has no field ${unknown[0]}.`);
    if (state.call?.sending) return state.call.send(text);
    state.call = new Call(method, empty ? undefined : text, headers, (call) => this.#onChange(call), Boolean(this.server.websocket));
    const metadata = /** @type {Metadata} */ (plan.metadata.filter(([, value]) => !(value instanceof Secret)));
    state.edited = false;
    this.history.add(state.call, { request: plan.request, metadata, deadlineMs: plan.deadlineMs, hidden: secrets.map(({ path }) => path) });
    this.#showTitle();
    this.#showCall();
    if (!method.clientStreams) part("status").scrollIntoView({ block: "nearest" });
  }

  /** @param {Call} call */
  #onChange(call) {
    if (call.code) this.history.end(call);
    this.#frame ||= setTimeout(() => this.#showCall(), call.nReceived > 1 ? 100 : 0); // at most ten redraws a second
  }

  #showCall() {
    const { call } = this.#state, running = call?.code === "", { clientStreams, serverStreams } = this.method;
    const focused = document.activeElement;
    clearTimeout(this.#frame);
    this.#frame = 0;
    submit.textContent = clientStreams ? "Send" : serverStreams ? "Start" : "Call";
    submit.ariaDisabled = String(running && !call.sending);
    part("open").hidden = !clientStreams || running;
    part("end").hidden = !call?.sending;
    part("cancel").hidden = !running;
    if (focused instanceof HTMLElement && focused.hidden) submit.focus();
    if (call) showCall(call, (text) => {
      token.value = text;
      this.#edited();
    });
  }

  // -- events

  #listen() {
    /** @param {string} id @param {(value: string) => void} choose */
    const onChoice = (id, choose) => part(id).addEventListener("click", ({ target }) => this.#attempt(() => {
      if (target instanceof HTMLButtonElement) choose(target.value);
      this.#edited();
    }));
    onChoice("modes", (mode) => this.#state.draft.showAs(mode));
    onChoice("writers", (writer) => this.#writer = writer);
    part("editor").addEventListener("input", () => this.#state.edited = true);
    part("editor").addEventListener("change", () => this.#showLink());
    for (const source of [token, part("request")]) source.addEventListener("input", () => this.#edited());
    part("request").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#attempt(() => this.#submit());
    });
    part("open").addEventListener("click", () => this.#attempt(() => this.#submit(true)));
    part("end").addEventListener("click", () => this.#state.call?.endSending());
    part("cancel").addEventListener("click", () => this.#state.call?.cancel());
    part("reset").addEventListener("click", () => {
      this.#state.draft = new Draft(this.method);
      this.#state.edited = true;
      this.#open(this.method);
    });
    part("copy").addEventListener("click", () => this.#copy());
    part("menu").addEventListener("click", () => part("menu").ariaExpanded = String(part("menu").ariaExpanded !== "true"));
    part("methods").addEventListener("click", (event) => {
      const link = event.target instanceof Element ? event.target.closest("a") : null;
      if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      history.pushState(null, "", link.hash);
      this.#open(this.list.methods.find(({ path }) => link.hash === `#${path}`) ?? this.method);
      part("name").focus();
    });
    addEventListener("hashchange", () => this.#openLink());
    addEventListener("keydown", (event) => this.#onKey(event));
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    if (!event.ctrlKey && !event.metaKey) return;
    if (event.key === "Enter") this.#attempt(() => this.#submit());
    else if (event.key === "k") {
      part("menu").ariaExpanded = "true";
      byId("search", HTMLInputElement).select();
      part("search").focus();
    } else return;
    event.preventDefault();
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(part("code").textContent ?? "");
      part("copy").textContent = "Copied";
    } catch { // without TLS, only pages on loopback have a clipboard
      getSelection()?.selectAllChildren(part("code"));
      part("copy").textContent = "Selected";
    }
  }
}

/** @param {string} url */
async function get(url) {
  const response = await fetch(url);
  if (!response.ok) throw new Error(await response.text() || `HTTP status ${response.status}`);
  return response;
}

async function start() {
  const [settings, descriptors] = await Promise.all([get("rpc/server.json"), get("rpc/descriptors")]);
  const server = /** @type {Server} */ (await settings.json()), schema = new Schema(new Uint8Array(await descriptors.arrayBuffer()));
  const names = (server.services ?? [...schema.services.keys()]).filter((name) => !name.startsWith("grpc.reflection."));
  const methods = names.toSorted((a, b) => Number(a.startsWith("grpc.")) - Number(b.startsWith("grpc."))).flatMap((name) => schema.services.get(name) ?? []);
  if (methods.length === 0) throw new Error("The server describes no methods.");
  part("address").textContent = server.address ?? location.host;
  part("curl").hidden = !curlBase(server);
  if (server.authorized) token.placeholder = "sent by rpcctl";
  document.body.className = "";
  return new Explorer(server, methods);
}

start().catch((error) => {
  document.body.className = "starting";
  part("start").replaceChildren(make("h1", {}, "Can't list the methods"), make("p", { role: "alert" }, messageOf(error)), button("Retry", () => location.reload()));
});
