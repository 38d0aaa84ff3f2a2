// Fits a request to one of a method's REST routes, for the curl command.
import { isObject, kindOf, Secret } from "./values.js";

/** @typedef {import("./schema.js").Message} Message */
/** A route in rpc/server.json. @typedef {{service: string, name: string, binding: number, method: string, path: string, body: string}} Route */
/** @typedef {{method: string, url: string, body?: unknown}} Fit */

/** The longest URL to generate, since some servers and proxies reject longer ones. */
const URL_LENGTH_MAX = 2000;

/** @param {unknown} value */
const isScalar = (value) => ["string", "number", "boolean"].includes(typeof value);

/**
 * Remove the value at a path from a message, and return it. Nested objects are copied before they are
 * changed.
 * @param {Record<string, unknown>} message @param {string[]} names @returns {unknown}
 */
function take(message, [name, ...rest]) {
  const value = Object.hasOwn(message, name) ? message[name] : undefined;
  if (rest.length === 0) {
    delete message[name];
    return value;
  }
  if (!isObject(value)) return undefined;
  const copy = { ...value }, found = take(copy, rest);
  if (Object.keys(copy).length > 0) message[name] = copy;
  else delete message[name];
  return found;
}

/**
 * URL-encode the value of a path variable. Returns undefined unless it matches `pattern`.
 * @param {unknown} value @param {string} pattern
 */
function expand(value, pattern) {
  if (!isScalar(value)) return undefined;
  const segments = pattern === "*" ? [String(value)] : String(value).split("/"), wanted = pattern.split("/");
  const many = wanted.indexOf("**");
  if (many >= 0) wanted.splice(many, 1, ...Array(Math.max(segments.length - wanted.length + 1, 0)).fill("*"));
  const fits = segments.length === wanted.length && segments.every((text, i) => !/^\.{0,2}$/.test(text) && [text, "*"].includes(wanted[i]));
  return fits ? segments.map(encodeURIComponent).join("/") : undefined;
}

/**
 * Write a message as the items of a query. An item is undefined if a query can't carry the value.
 * @param {Message | undefined} message @param {Record<string, unknown>} value @returns {(string | undefined)[]}
 */
const queryOf = (message, value, before = "") => Object.entries(value).flatMap(([key, inner]) => {
  const field = message?.field(key), name = before + encodeURIComponent(key);
  if (!field || field.entry || kindOf(field) === "json") return undefined;
  if (kindOf(field) === "message") {
    return !field.repeated && isObject(inner) && Object.keys(inner).length > 0 ? queryOf(field.message, inner, `${name}.`) : undefined;
  }
  if (Array.isArray(inner) !== field.repeated) return undefined;
  return [inner].flat().map((one) => isScalar(one) ? `${name}=${encodeURIComponent(String(one))}` : undefined);
});

/** Return true if a route's template matches `path`. @param {Route} route @param {string} path */
function matches(route, path) {
  const source = route.path.replace(/\{[^=}]*\}/g, "*").replace(/\{[^=}]*=|\}/g, "").replace(/[^\w*/]/g, "\\$&")
    .replace(/\/\*\*?/g, (wildcard) => wildcard === "/*" ? "/[^/]+" : "(/[^/]+)*");
  return new RegExp(`^${source}$`).test(path);
}

/**
 * Map a request onto `route`. Returns undefined if the route can't carry it.
 * @param {Route} route @param {Route[]} routes all, by precedence @param {Message} message @param {Record<string, unknown>} request @returns {Fit | undefined}
 */
function fit(route, routes, message, request) {
  const rest = { ...request }, method = route.method === "*" ? "POST" : route.method;
  let fits = true;
  const path = route.path.replace(/\{([^=}]*)=?([^}]*)\}/g, (_, name, pattern) => {
    const text = expand(take(rest, name.split(".")), pattern || "*");
    fits &&= text !== undefined;
    return text ?? "";
  });
  // Another route may take precedence: "/pets/search" may be another method, even if a pet has the id
  // "search".
  const winner = routes.find((other) => [method, "*"].includes(other.method) && matches(other, path));
  if (!fits || winner !== route || method === "HEAD" || /\*/.test(route.path.replace(/\{[^}]*\}/g, ""))) return undefined;
  const bodyType = route.body === "*" ? message.name : message.field(route.body)?.typeName;
  const body = route.body === "*" ? rest : route.body ? take(rest, [route.body]) : undefined;
  const query = route.body === "*" ? [] : queryOf(message, rest), url = path + (query.length ? `?${query.join("&")}` : "");
  const isRaw = bodyType === "google.api.HttpBody";
  return isRaw || body instanceof Secret || query.includes(undefined) || url.length > URL_LENGTH_MAX ? undefined : { method, url, body };
}

/**
 * Return the first of a method's routes that can carry a request. Secrets never go into a URL.
 * @param {Route[]} routes @param {import("./schema.js").Method} method @param {unknown} request with the .proto's field names
 */
export function findRoute(routes, method, request) {
  const message = method.schema.messages.get(method.requestName);
  if (!message || !isObject(request)) return undefined;
  try {
    return routes.filter(({ service, name }) => `${service}/${name}` === method.path).toSorted((a, b) => a.binding - b.binding)
      .map((route) => fit(route, routes, message, request)).find(Boolean);
  } catch (error) {
    if (error instanceof URIError) return undefined; // the text has an unpaired surrogate
    throw error;
  }
}
