// A client for Connect's JSON protocol, with unary and server-streaming calls. It works with any server of
// this project: see rpcrt/docs/http.md.

/** The error of a call that was rejected or got no reply. */
export class CallError extends Error {
  /**
   * @param {string} code      a Connect code, such as "not_found"; "unavailable" if there was no reply
   * @param {string} message   for programmers
   * @param {string} [reason]  a name of petstore.v1.Reason, or of payment.v1.Reason
   * @param {Record<string, string>} [metadata]  details of the reason
   */
  constructor(code, message, reason = "", metadata = {}) {
    super(message);
    this.code = code;
    this.reason = reason;
    this.metadata = metadata;
  }
}

/**
 * @typedef {object} Options
 * @property {string} [token]        for "authorization: Bearer"
 * @property {AbortSignal} [signal]  cancels the call
 */

/** The server's time, and when it was received. */
let clock = { ms: Date.now(), at: performance.now() };

/** Return the time on the server that replied last, to about a second. The browser's clock may be wrong. */
export const serverNow = () => clock.ms + performance.now() - clock.at;

/**
 * Call a unary method.
 * @param {string} url      "http://127.0.0.1:8080/petstore.v1.Petstore/ListPets", or a path on the page's server
 * @param {object} request
 * @param {Options & {timeoutMs?: number, keepalive?: boolean, metadata?: Record<string, string>}} [options]
 *   keepalive: the call outlives the page
 * @returns {Promise<any>} the reply; its fields that are empty or 0 are left out
 * @throws {CallError}
 */
export async function ask(url, request, { token, signal, timeoutMs = 10000, keepalive, metadata } = {}) {
  const late = AbortSignal.timeout(timeoutMs + 1000);
  let response, body;
  try {
    response = await fetch(url, {
      method: "POST", credentials: "omit", body: JSON.stringify(request), keepalive,
      headers: { ...metadata, ...headers("application/json", token), "connect-timeout-ms": String(timeoutMs) },
      signal: signal ? AbortSignal.any([signal, late]) : late,
    });
    const ms = Date.parse(response.headers.get("date") ?? "") + 500;
    if (Math.abs(ms - serverNow()) > 1000) clock = { ms, at: performance.now() };
    body = await response.json();
  } catch (error) {
    throw new CallError("unavailable", String(error));
  }
  if (response.ok) return body;
  throw errorOf(body);
}

/**
 * Call a server-streaming method:
 *   for await (const news of listen("/run.v1.Run/Watch", {}, { token })) …
 * Leaving the loop cancels the call.
 * @param {string} url
 * @param {object} request
 * @param {Options} [options]
 * @returns {AsyncGenerator<any, void>} the replies, in the same form as from ask()
 * @throws {CallError} also when the connection is lost
 */
export async function* listen(url, request, { token, signal } = {}) {
  const done = new AbortController();
  try {
    const response = await fetch(url, {
      method: "POST", credentials: "omit", headers: headers("application/connect+json", token), body: envelope(request),
      signal: signal ? AbortSignal.any([signal, done.signal]) : done.signal,
    });
    if (!response.ok || !response.body) throw new CallError("unavailable", `HTTP status ${response.status}`);
    for await (const { flags, message } of envelopes(response.body.getReader())) {
      if (!(flags & 2)) yield message;
      else if (message.error) throw errorOf(message.error);
      else return;
    }
    throw new CallError("unavailable", "the stream has broken off");
  } catch (error) {
    throw error instanceof CallError ? error : new CallError("unavailable", String(error));
  } finally {
    done.abort();
  }
}

/** @param {string} type @param {string} [token] @returns {Record<string, string>} */
function headers(type, token) {
  return { "content-type": type, "connect-protocol-version": "1", ...(token ? { authorization: `Bearer ${token}` } : {}) };
}

// -- envelopes: 1 byte of flags, 4 bytes of length, a message --------------------

/** @param {object} message */
function envelope(message) {
  const text = new TextEncoder().encode(JSON.stringify(message)), all = new Uint8Array(5 + text.length);
  new DataView(all.buffer).setUint32(1, text.length);
  all.set(text, 5);
  return all;
}

/**
 * @param {ReadableStreamDefaultReader<Uint8Array>} reader
 * @returns {AsyncGenerator<{flags: number, message: any}, void>}
 */
async function* envelopes(reader) {
  let held = new Uint8Array();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const all = new Uint8Array(held.length + value.length);
    all.set(held);
    all.set(value, held.length);
    let at = 0;
    while (all.length - at >= 5) {
      const end = at + 5 + new DataView(all.buffer).getUint32(at + 1);
      if (end > all.length) break;
      yield { flags: all[at] ?? 0, message: JSON.parse(text(all.subarray(at + 5, end)) || "{}") };
      at = end;
    }
    held = all.slice(at);
  }
}

// -- errors ----------------------------------------------------------------------

/** @param {{code?: string, message?: string, details?: {type: string, value: string}[]}} body */
function errorOf(body) {
  const { reason, metadata } = errorInfo(body.details ?? []);
  return new CallError(body.code ?? "unknown", body.message ?? "", reason, metadata);
}

/** @param {{type: string, value: string}[]} details */
function errorInfo(details) {
  /** @type {Record<string, string>} */
  const metadata = {};
  let reason = "";
  const found = details.find((detail) => detail.type === "google.rpc.ErrorInfo");
  if (found) {
    for (const [number, value] of fields(Uint8Array.from(atob(found.value), (c) => c.charCodeAt(0)))) {
      if (number === 1) reason = text(value);
      if (number === 3) {
        const entry = new Map(fields(value));
        metadata[text(entry.get(1))] = text(entry.get(2));
      }
    }
  }
  return { reason, metadata };
}

/** @param {Uint8Array} [bytes] */
const text = (bytes) => new TextDecoder().decode(bytes);

/**
 * Parse a protobuf message into [number, bytes] pairs. Stops at the first field that isn't length-delimited.
 * @param {Uint8Array} bytes
 * @returns {[number, Uint8Array][]}
 */
function fields(bytes) {
  /** @type {[number, Uint8Array][]} */
  const all = [];
  let at = 0;
  const varint = () => {
    let value = 0, shift = 0, byte;
    do {
      byte = bytes[at++] ?? 0;
      value |= (byte & 127) << shift;
      shift += 7;
    } while (byte > 127);
    return value;
  };
  while (at < bytes.length) {
    const tag = varint(), size = varint();
    if ((tag & 7) !== 2) break;
    all.push([tag >>> 3, bytes.subarray(at, at + size)]);
    at += size;
  }
  return all;
}
