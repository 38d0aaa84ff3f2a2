// One call, in Connect's protocol with JSON. A call in which the client streams goes over a
// WebSocket: see websocket.c.
import { messageOf } from "./dom.js";
import { toBase64 } from "./values.js";

/** @typedef {import("./schema.js").Method} Method */
/** @typedef {import("./values.js").Metadata} Metadata */
/** @typedef {{code?: string, message?: string, details?: {type: string, value: string, debug?: unknown}[]}} Failure */
/** @typedef {{sent: boolean, number: number, text: string, ms: number}} Entry */

/** The number of latest messages that a call keeps. */
export const MESSAGES_KEPT = 200;
/**
 * The limit on concurrent fetch() streams, as browsers open only six connections to a server. Further streams
 * use WebSockets, which don't count.
 */
const FETCHED_STREAMS_MAX = 3;
const END_OF_STREAM = 2;
const HTTP_HEADER = /^(accept|access-control-|connect-|content-|grpc-|rpcrt-|(cache-control|connection|date|keep-alive|transfer-encoding|vary)$)/;

let fetchedStreams = 0;

/** @param {string} text */
function envelope(text) {
  const body = new TextEncoder().encode(text), bytes = new Uint8Array(5 + body.length);
  new DataView(bytes.buffer).setUint32(1, body.length);
  bytes.set(body, 5);
  return bytes;
}

/**
 * Return the RPC error in a response body, or else an error made from the HTTP status.
 * @param {number} status @param {string} text @returns {Failure}
 */
function failureOf(status, text) {
  try {
    const failure = JSON.parse(text);
    if (typeof failure.code === "string") return failure;
  } catch {
    // The body isn't an RPC server's JSON error, so the HTTP status is used.
  }
  return { code: status >= 502 ? "unavailable" : "unknown", message: `HTTP status ${status}: ${text}` };
}

export class Call {
  /** @type {Entry[]} */
  messages = [];
  /** @type {Metadata} */
  headers = [];
  /** @type {Metadata} */
  trailers = [];
  /** @type {Failure} */
  failure = {};
  /** The name of the status code, such as "OK"; empty while the call runs. */
  code = "";
  nSent = 0;
  nReceived = 0;
  ms = 0;
  #began = performance.now();
  #abort = new AbortController();
  /** @type {WebSocket | undefined} */
  #socket;
  /** Data queued until the WebSocket opens. @type {(string | Uint8Array<ArrayBuffer>)[]} */
  #queue = [];
  /** Bytes of incomplete envelopes. @type {Uint8Array[]} */
  #chunks = [];
  #missing = 5;

  /**
   * Start a call.
   * @param {Method} method @param {string | undefined} request JSON; a client stream may start without it
   * @param {Metadata} headers @param {(call: Call) => void} onChange
   * @param {boolean} websocket whether the server accepts WebSockets
   */
  constructor(method, request, headers, onChange, websocket) {
    this.method = method;
    this.onChange = onChange;
    /** Whether the client may send more messages. */
    this.sending = method.clientStreams;
    if (method.clientStreams || (method.serverStreams && fetchedStreams >= FETCHED_STREAMS_MAX)) {
      if (!websocket) {
        const what = method.clientStreams ? "a client stream" : `more than ${FETCHED_STREAMS_MAX} streams at once`;
        queueMicrotask(() => this.#end({ code: "unimplemented", message: `The page needs a WebSocket for ${what}, and this server hasn't set explorer_websocket. Use "rpcctl ADDRESS ui".` }));
        return;
      }
      this.#connect(headers);
      if (request !== undefined) this.send(request);
      if (!method.clientStreams) this.endSending();
    } else {
      (method.serverStreams ? this.#fetchStream(request ?? "", headers) : this.#fetchUnary(request ?? "", headers))
        .catch((error) => this.#end({ code: "unavailable", message: `The connection failed: ${messageOf(error)}` }));
    }
  }

  /** @param {string} text */
  send(text) {
    if (this.method.clientStreams) this.#add(true, text);
    this.#write(envelope(text));
  }

  endSending() {
    this.sending = false;
    this.#write("end");
    this.onChange(this);
  }

  cancel() {
    this.#end({ code: "canceled" });
  }

  /** @param {boolean} sent @param {string} text */
  #add(sent, text) {
    if (this.code) return;
    this.messages.push({ sent, number: sent ? ++this.nSent : ++this.nReceived, text, ms: performance.now() - this.#began });
    if (this.messages.length > MESSAGES_KEPT) this.messages.shift();
    this.onChange(this);
  }

  /** @param {Failure} [failure] */
  #end(failure) {
    if (this.code) return;
    this.failure = failure ?? {};
    this.code = failure ? (failure.code ?? "unknown").toUpperCase().replace("CANCELED", "CANCELLED") : "OK";
    this.ms = performance.now() - this.#began;
    this.sending = false;
    this.#abort.abort();
    this.#socket?.close();
    this.onChange(this);
  }

  /** @param {Iterable<[string, string]>} headers */
  #takeHeaders(headers) {
    for (const [key, value] of headers) {
      if (key.startsWith("trailer-")) this.trailers.push([key.slice(8), value]);
      else if (!HTTP_HEADER.test(key)) this.headers.push([key, value]);
    }
    this.onChange(this);
  }

  /** Buffer the next bytes of a stream, and process each complete envelope. @param {Uint8Array} chunk */
  #takeBytes(chunk) {
    this.#chunks.push(chunk);
    if ((this.#missing -= chunk.length) > 0) return;
    let bytes = new Uint8Array(this.#chunks.reduce((sum, { length }) => sum + length, 0)), at = 0;
    for (const part of this.#chunks) bytes.set(part, (at += part.length) - part.length);
    for (;;) {
      const size = 5 + (bytes.length < 5 ? 0 : new DataView(bytes.buffer, bytes.byteOffset).getUint32(1));
      this.#chunks = [bytes];
      if ((this.#missing = size - bytes.length) > 0) return;
      const text = new TextDecoder().decode(bytes.subarray(5, size));
      if (bytes[0] & END_OF_STREAM) this.#takeEnd(JSON.parse(text));
      else this.#add(false, text);
      bytes = bytes.subarray(size);
    }
  }

  /** @param {{error?: Failure, metadata?: Record<string, string[]>}} end */
  #takeEnd({ error, metadata = {} }) {
    for (const [key, values] of Object.entries(metadata)) if (!HTTP_HEADER.test(key)) this.trailers.push([key, values.join(", ")]);
    this.#end(error);
  }

  /** @param {string} type @param {BodyInit} body @param {Metadata} headers */
  async #post(type, body, headers) {
    const response = await fetch(`./${this.method.path}`, { method: "POST", body, headers: [["content-type", type], ...headers], signal: this.#abort.signal });
    this.#takeHeaders(response.headers);
    if (!response.ok) this.#end(failureOf(response.status, await response.text()));
    return response;
  }

  /** @param {string} request @param {Metadata} headers */
  async #fetchUnary(request, headers) {
    const response = await this.#post("application/json", request, headers);
    if (!response.ok) return;
    const text = await response.text();
    if (!response.headers.get("content-type")?.startsWith("application/json")) return this.#end(failureOf(response.status, text));
    this.#add(false, text);
    this.#end();
  }

  /** @param {string} request @param {Metadata} headers */
  async #fetchStream(request, headers) {
    fetchedStreams++;
    try {
      const response = await this.#post("application/connect+json", envelope(request), headers);
      for (const reader = response.ok ? response.body?.getReader() : undefined; !this.code;) {
        const chunk = (await reader?.read())?.value;
        if (!chunk) throw new Error("the stream broke off");
        this.#takeBytes(chunk);
      }
    } finally {
      fetchedStreams--;
    }
  }

  /** @param {string | Uint8Array<ArrayBuffer>} data */
  #write(data) {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(data);
    else this.#queue.push(data);
  }

  /** @param {Metadata} headers */
  #connect(headers) {
    const lines = toBase64(headers.map(([key, value]) => `${key}: ${value}\n`).join("")).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
    const socket = new WebSocket(new URL(`./${this.method.path}`, location.href).href.replace(/^http/, "ws"), ["rpcrt.connect", `h.${lines}`]);
    let status = 0, refusal = "";
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => this.#queue.splice(0).forEach((data) => socket.send(data)));
    socket.addEventListener("message", ({ data }) => {
      if (typeof data === "string") {
        status = parseInt(data);
        this.#takeHeaders(Array.from(data.matchAll(/^(.+?): (.*)/gm), ([, key, value]) => [key, value]));
      } else if (status === 200) this.#takeBytes(new Uint8Array(data));
      else refusal += new TextDecoder().decode(data);
    });
    socket.addEventListener("close", () => this.#end(refusal ? failureOf(status, refusal)
      : { code: "unavailable", message: status ? "The connection failed: the stream broke off" : "The WebSocket for this stream could not be opened, or was closed." }));
  }
}
