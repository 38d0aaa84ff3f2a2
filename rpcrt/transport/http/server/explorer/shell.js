// The same call as a command line. Secrets become environment variables.
import { isObject, kindOf, Secret, toText } from "./values.js";

/** @typedef {import("./schema.js").Message} Message */
/** What rpc/server.json says. @typedef {{address?: string, flags?: string[], curl?: string, services?: string[], authorized?: boolean, reflection?: boolean, websocket?: boolean, tls?: string}} Server */
/**
 * A call without its secrets.
 * @typedef {object} Plan
 * @property {Server} server
 * @property {import("./schema.js").Method} method
 * @property {unknown} request
 * @property {[string, string | Secret][]} metadata
 * @property {boolean} token whether there is one
 * @property {number} deadlineMs 0: none
 */

/** One word for the shell. @param {(string | Secret)[]} parts */
function word(...parts) {
  /** @param {string} text */
  const quote = (text) => /^[\w./:=@,+-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
  let done = "", text = "";
  for (const part of parts) {
    if (typeof part === "string") text += part;
    else {
      done += `${quote(text)}"$${part.variable}"`;
      text = "";
    }
  }
  return done + quote(text) || "''";
}

/** JSON text in parts. @param {unknown} value @returns {(string | Secret)[]} */
function json(value) {
  if (value instanceof Secret) return value.quoted ? ['"', value, '"'] : [value];
  if (Array.isArray(value)) return ["[", ...value.flatMap((inner, i) => [i ? ", " : "", ...json(inner)]), "]"];
  if (!isObject(value)) return [JSON.stringify(value)];
  return ["{", ...Object.entries(value).flatMap(([key, inner], i) => [`${i ? ", " : ""}${JSON.stringify(key)}: `, ...json(inner)]), "}"];
}

/** A message as rpcctl's items. @param {Message} message @param {Record<string, unknown>} value @param {string} [before] @returns {string[]} */
function items(message, value, before = "") {
  return Object.entries(value).flatMap(([key, inner]) => {
    const field = message.field(key), name = before + key, kind = field && !field.repeated ? kindOf(field) : "json";
    if (kind === "message" && field?.message && isObject(inner) && Object.keys(inner).length > 0) return items(field.message, inner, `${name}.`);
    if (inner instanceof Secret && inner.quoted && kind !== "json") return word(`${name}=`, inner);
    const text = kind === "json" || typeof inner === "object" ? undefined : kind === "bytes" ? toText(String(inner)) : String(inner);
    return text === undefined || /\p{C}/u.test(text) || (kind === "enum" && typeof inner === "number") ? word(`${name}:=`, ...json(inner)) : word(`${name}=${text}`);
  });
}

/** Join words, with line breaks between them. @param {(string | false)[]} words */
function wrap(words) {
  const lines = [""];
  for (const one of words.filter((text) => text !== false)) {
    const last = lines[lines.length - 1];
    if (last && last.length + one.length > 56) lines.push(`  ${one}`);
    else lines[lines.length - 1] += (last && " ") + one;
  }
  return lines.join(" \\\n");
}

/** @param {Plan} plan */
const headers = (plan) => plan.metadata.map(([key, value]) => `-H ${word(`${key}: `, value)}`);

/** @param {Plan} plan */
export function rpcctl(plan) {
  const { server, method, request } = plan, message = method.schema.messages.get(method.requestName);
  const namesakes = [...method.schema.services.values()].flat().filter(({ name }) => name === method.name);
  // A link chooses the keys, and rpcctl would take an item such as --address=… for a flag.
  const asItems = message && isObject(request) && !message.name.startsWith("google.protobuf.") && Object.keys(request).every((key) => /^\w+$/.test(key));
  return wrap([
    method.clientStreams && `printf '%s\\n' ${word(...json(request))} |`,
    `rpcctl ${word(server.address ?? location.origin)}`, ...(server.flags ?? []).map((flag) => word(flag)),
    server.tls !== undefined && !server.address && "--tls-ca CA.pem", server.tls === "mutual" && !server.address && "--tls-cert CERT.pem --tls-key KEY.pem",
    server.reflection === false && "--descriptors FILE", plan.token && '--token-file "$TOKEN_FILE"',
    `call ${word(namesakes.length > 1 ? method.path : method.name)}`, ...headers(plan), plan.deadlineMs > 0 && `--deadline ${plan.deadlineMs}ms`,
    ...method.clientStreams ? [] : asItems ? items(message, request) : [word(...json(request))],
  ]);
}

/** Where curl reaches the server; empty if it can't. @param {Server} server */
export const curlBase = (server) => server.curl ?? (server.address ? "" : location.origin);

/** @param {Plan} plan */
export function curl(plan) {
  const { server, method } = plan;
  if (method.clientStreams) return "# curl can't send a stream of messages. Use rpcctl.";
  return wrap([
    method.serverStreams ? "curl -N" : "curl", server.tls !== undefined && "--cacert CA.pem", server.tls === "mutual" && "--cert CERT.pem --key KEY.pem",
    "-H 'content-type: application/json'", plan.token && '-H "authorization: Bearer $TOKEN"', ...headers(plan),
    plan.deadlineMs > 0 && `-H 'connect-timeout-ms: ${plan.deadlineMs}'`, `-d ${word(...json(plan.request))}`, word(`${curlBase(server)}/${method.path}`),
  ]);
}
