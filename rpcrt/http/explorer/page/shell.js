// Writes the entered call as an rpcctl or curl command. Secrets become environment variables.
import { findRoute } from "./route.js";
import { escapeInvisible, INVISIBLE, isObject, isVisible, kindOf, Secret, toOctal, toText } from "./values.js";

/** @typedef {import("./schema.js").Message} Message */
/**
 * The contents of rpc/server.json.
 * @typedef {{address?: string, flags?: string[], curl?: string, services?: string[], authorized?: boolean, reflection?: boolean, websocket?: boolean, tls?: string, routes?: import("./route.js").Route[]}} Server
 */
/**
 * A call without its secrets.
 * @typedef {object} Plan
 * @property {Server} server
 * @property {import("./schema.js").Method} method
 * @property {unknown} request
 * @property {[string, string | Secret][]} metadata
 * @property {boolean} token true if a bearer token was entered
 * @property {number} deadlineMs 0 for no deadline
 */

/**
 * Long words are continued on the next line after this many characters. A terminal drops the end of a
 * line of more than 1,024 bytes (4,096 on Linux), and with it the closing quote.
 */
const PIECE_LENGTH = 200;

/** Return shell text that expands a variable, and fails with its name if it is unset or empty. @param {string} name */
const variable = (name) => `"\${${name}:?}"`;

/** A secret inside a JSON string, which the shell has to escape. @typedef {{escaped: Secret}} Escaped */

/** A shell function that escapes its argument for a JSON string. printf makes the tab and CR, as POSIX sed lacks \t and \r. */
const ESCAPE = String.raw`json_escape() {
  printf '%s\n' "$1" | sed -e 's/["\\]/\\&/g; $!s/$/\\n/' \
    -e "$(printf 's/\t/\\\\t/g; s/\r/\\\\r/g')" | tr -d '\n'
}
`;
const ESCAPE_CALL = '"$(json_escape ';

/** The variables that commands and C programs read besides the request's secrets, and their contents. */
const VARIABLES = {
  TOKEN: "the token", TOKEN_FILE: "a file that holds the token", CA_FILE: "the CA's certificate file", CERT_FILE: "your certificate file",
  KEY_FILE: "your key file", DESCRIPTORS_FILE: "a descriptor set from protoc",
};

/**
 * Return a sentence that lists the variables which a command or a C program reads, or "" if there are none.
 * @param {string} code @param {Secret[]} secrets
 */
export function variablesNote(code, secrets) {
  const used = [...Object.entries(VARIABLES), ...secrets.map((secret) => [secret.variable, secret.path])]
    .filter(([name]) => code.includes(variable(name)) || code.includes(`secret("${name}")`));
  return used.length === 0 ? "" : `First set in the environment: ${used.map(([name, content]) => `${name} (${escapeInvisible(content)})`).join(", ")}.`;
}

/** Quote text for the shell, as an array of short pieces that have only visible characters. @param {string} text */
const quote = (text) => text.split(new RegExp(`(${INVISIBLE.source})`, "u")).flatMap((run, i) => i % 2 ? `"$(printf '${toOctal(run)}')"`
  : (run.match(new RegExp(`.{1,${PIECE_LENGTH}}`, "gu")) ?? []).map((piece) => /^[\w./:=@,+-]*$/.test(piece) ? piece : `'${piece.replaceAll("'", "'\\''")}'`));

/**
 * Join text and secrets into one quoted shell word, continued over several lines if long.
 * @param {(string | Secret | Escaped)[]} parts
 */
function word(parts) {
  const pieces = [], lines = [""];
  let text = "";
  for (const part of parts) {
    if (typeof part === "string") text += part;
    else {
      pieces.push(quote(text), part instanceof Secret ? variable(part.variable) : `${ESCAPE_CALL}${variable(part.escaped.variable)})"`);
      text = "";
    }
  }
  for (const piece of [...pieces, quote(text)].flat()) {
    const last = lines[lines.length - 1];
    if (last && last.length + piece.length > PIECE_LENGTH) lines.push(piece);
    else lines[lines.length - 1] += piece;
  }
  return lines.join("\\\n") || "''";
}

/** @param {unknown} value */
const stringify = (value) => escapeInvisible(JSON.stringify(value));

/**
 * Serialise a value as JSON, in an array of strings and secrets.
 * @param {unknown} value @returns {(string | Secret | Escaped)[]}
 */
function json(value) {
  if (value instanceof Secret) return value.quoted ? ['"', { escaped: value }, '"'] : [value];
  if (Array.isArray(value)) return ["[", ...value.flatMap((inner, i) => [i ? ", " : "", ...json(inner)]), "]"];
  if (!isObject(value)) return [stringify(value)];
  return ["{", ...Object.entries(value).flatMap(([key, inner], i) => [`${i ? ", " : ""}${stringify(key)}: `, ...json(inner)]), "}"];
}

/**
 * Return true if `value` is an object whose keys are safe as names of rpcctl arguments. A link can set the
 * keys, and rpcctl would take a key such as --address=… for a flag.
 * @param {unknown} value @returns {value is Record<string, unknown>}
 */
const hasPlainKeys = (value) => isObject(value) && Object.keys(value).every((key) => /^\w+$/.test(key));

/**
 * Convert a message to rpcctl's `name=value` and `name:=json` arguments.
 * @param {Message} message @param {Record<string, unknown>} value @param {string} [before] @returns {string[]}
 */
function items(message, value, before = "") {
  return Object.entries(value).flatMap(([key, inner]) => {
    const field = message.field(key), name = before + key, kind = field && !field.repeated ? kindOf(field) : "json";
    if (kind === "message" && field?.message && hasPlainKeys(inner) && Object.keys(inner).length > 0) return items(field.message, inner, `${name}.`);
    if (inner instanceof Secret && inner.quoted && kind !== "json") return word([`${name}=`, inner]);
    const text = kind === "json" || typeof inner === "object" ? undefined : kind === "bytes" ? toText(String(inner)) : String(inner);
    return text === undefined || !isVisible(text) || (kind === "enum" && typeof inner === "number") ? word([`${name}:=`, ...json(inner)]) : word([`${name}=${text}`]);
  });
}

/**
 * Join shell words into a command, with continuation lines. Words that are `false` are skipped.
 * @param {(string | false)[]} words
 */
function wrap(words) {
  const lines = [""];
  for (const one of words.filter((text) => text !== false)) {
    const last = lines[lines.length - 1];
    if (last && last.length + one.length > 56) lines.push(`  ${one}`);
    else lines[lines.length - 1] += (last && " ") + one;
  }
  return lines.join(" \\\n");
}

/**
 * Join shell words into a command, after the definitions and checks that the request's secrets need.
 * @param {unknown} request @param {(string | false)[]} words @param {boolean} [piped]
 */
function command(request, words, piped = false) {
  const escapes = words.some((one) => one && one.includes(ESCAPE_CALL));
  // A missing variable stops only its own subshell, and the call would go out without the secret.
  const secrets = piped || escapes ? json(request).filter((part) => typeof part !== "string") : [];
  const checks = secrets.map((part) => `: ${variable((part instanceof Secret ? part : part.escaped).variable)} &&`);
  return (escapes ? ESCAPE : "") + wrap([...checks, ...words]);
}

/** @param {Plan} plan */
const headers = (plan) => plan.metadata.map(([key, value]) => `-H ${word([`${key}: `, value])}`);

/** Return rpcctl's flags for the metadata. Its -H neither decodes base64 nor repeats a key. @param {Plan} plan */
const metadataFlags = ({ metadata }) => metadata.map(([key, value]) => {
  const isPlain = !key.endsWith("-bin") && metadata.filter(([other]) => other === key).length === 1;
  return `${isPlain ? "-H" : "--metadata"} ${word([`${key}: `, value])}`;
});

/** @param {Plan} plan */
export function rpcctl(plan) {
  const { server, method, request } = plan, message = method.schema.messages.get(method.requestName);
  const namesakes = [...method.schema.services.values()].flat().filter(({ name }) => name === method.name);
  const asItems = message && hasPlainKeys(request) && !message.name.startsWith("google.protobuf.");
  const piped = method.clientStreams || (typeof request === "number" && request < 0); // rpcctl would take -5 for a flag
  return command(request, [
    piped && `printf '%s\\n' ${word(json(request))} |`,
    `rpcctl ${word([server.address ?? location.origin])}`, ...(server.flags ?? []).map((flag) => word([flag])),
    server.tls !== undefined && !server.address && `--tls-ca ${variable("CA_FILE")}`,
    server.tls === "mutual" && !server.address && `--tls-cert ${variable("CERT_FILE")} --tls-key ${variable("KEY_FILE")}`,
    server.reflection === false && `--descriptors ${variable("DESCRIPTORS_FILE")}`, plan.token && `--token-file ${variable("TOKEN_FILE")}`,
    `call ${word([namesakes.length > 1 ? method.path : method.name])}`, ...metadataFlags(plan), plan.deadlineMs > 0 && `--deadline ${plan.deadlineMs}ms`,
    ...method.clientStreams ? [] : piped ? ["@-"] : asItems ? items(message, request) : [word(json(request))],
  ], piped);
}

/** Return the server's base URL for curl, or "" if curl can't reach it. @param {Server} server */
export const curlBase = (server) => server.curl ?? (server.address ? "" : location.origin);

/** @param {Plan} plan */
export function curl(plan) {
  const { server, method } = plan;
  if (method.clientStreams) return "# curl can't send a stream of messages. Use rpcctl.";
  const route = findRoute(server.routes ?? [], method, plan.request), body = route ? route.body : plan.request;
  const verb = route && route.method !== (body === undefined ? "GET" : "POST") && `-X ${word([route.method])}`;
  return command(body ?? null, [
    method.serverStreams ? "curl -N" : "curl", verb ?? false, server.tls !== undefined && `--cacert ${variable("CA_FILE")}`,
    server.tls === "mutual" && `--cert ${variable("CERT_FILE")} --key ${variable("KEY_FILE")}`,
    body !== undefined && "-H 'content-type: application/json'", plan.token && `-H 'authorization: Bearer '${variable("TOKEN")}`, ...headers(plan),
    plan.deadlineMs > 0 && `-H 'connect-timeout-ms: ${plan.deadlineMs}'`, body !== undefined && `-d ${word(json(body))}`,
    word([curlBase(server) + (route?.url ?? `/${method.path}`)]),
  ]);
}
