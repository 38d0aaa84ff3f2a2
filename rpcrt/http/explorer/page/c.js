// Writes the entered call as a C program, with the names that protoc-gen-rpcrt and protoc-gen-c generate.
import { formOf, INVISIBLE, isObject, Secret, snake, toBytes, toOctal, toText } from "./values.js";

/** @typedef {import("./schema.js").Field} Field */
/** @typedef {import("./shell.js").Plan} Plan */

/** Field names that get a trailing underscore. */
const RESERVED = new Set(`and and_eq asm auto base bitand bitor bool break case catch char class compl const const_cast continue default
  delete do double dynamic_cast else enum explicit export extern false float for friend goto if inline int linux long mutable namespace
  new not not_eq operator or or_eq private protected public register reinterpret_cast restrict return short signed sizeof static
  static_cast struct switch template this throw true try typedef typeid typename typeof union unix unsigned using virtual void
  volatile wchar_t while xor xor_eq`.split(/\s+/));
/** @type {Record<string, string>} */
const C_TYPES = { string: "char *", bytes: "ProtobufCBinaryData ", bool: "protobuf_c_boolean ", double: "double ", float: "float " };

class UnsafeName extends Error {}

/**
 * Return `name`, or throw UnsafeName unless it matches `pattern`. The server's names must not inject code.
 * @param {string} name
 */
function checked(name, pattern = /^\w+$/) {
  if (!pattern.test(name)) throw new UnsafeName();
  return name;
}

/** @param {string} name */
const typeName = (name) => name.split(".").map((part) => checked(part).replace(/(?:^|_)_*(.?)/g, (_, letter) => letter.toUpperCase())).join("__");
/** @param {string} name */
const upper = (name) => name.split(".").map((part) => checked(part).replace(/(?<=[^A-Z])[A-Z]/g, "_$&").toUpperCase()).join("__");

/** Return `content` as a C string literal. @param {Uint8Array | string} content */
function literal(content) {
  const text = typeof content === "string" ? content : Array.from(content, (byte) => String.fromCharCode(byte)).join("");
  /** @param {string} c */
  const escape = (c) => c === "\n" ? "\\n" : toOctal(typeof content === "string" ? c : Uint8Array.of(c.charCodeAt(0)));
  return `"${text.replace(/["\\]|(?<=\?)\?/g, "\\$&").replace(typeof content === "string" ? INVISIBLE : /[^ -~]/g, escape)}"`;
}

/** @param {string | Secret} value */
const string = (value) => value instanceof Secret ? `secret("${value.variable}")` : literal(value);

/** The C function with which a generated program reads secrets from the environment. */
const READ_SECRET = `static char *
secret(const char *name)
{
    char *value = getenv(name);

    if (value == NULL || *value == '\\0') {
        fprintf(stderr, "set the environment variable %s\\n", name);
        exit(2);
    }
    return value;
}

`;

/**
 * Convert a well-known type from its JSON form to its fields. Returns undefined for the form "json".
 * @param {string} form @param {unknown} value
 */
function wellKnown(form, value) {
  const text = String(value), fraction = Number((/\.(\d+)/.exec(text)?.[1] ?? "").padEnd(9, "0"));
  if (form === "timestamp") return { seconds: Date.parse(text.replace(/\.\d+/, "")) / 1000, nanos: fraction };
  if (form === "duration") return { seconds: parseInt(text), nanos: text.startsWith("-") ? -fraction : fraction };
  if (form === "mask") return { paths: text.split(",").filter(Boolean).map((path) => path.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`)) };
  return form === "json" ? undefined : { value };
}

/** Collects the declarations and statements that build a request. */
class Builder {
  /** @type {string[]} */
  declarations = [];
  /** @type {string[]} */
  statements = [];
  #names = new Set(["call", "reply", "text", "code", "secret", "strlen", "strtod", "puts"]);
  hasSecrets = false;

  /** @param {import("./schema.js").Schema} schema */
  constructor(schema) {
    this.schema = schema;
  }

  /** @param {string} wish */
  #variable(wish) {
    let name = wish;
    for (let n = 2; this.#names.has(name); n++) name = `${wish}${n}`;
    this.#names.add(name);
    return name;
  }

  /**
   * Declare and fill a message, and return its variable's name.
   * @param {string} type @param {unknown} value @param {string} wish
   */
  message(type, value, wish) {
    const name = this.#variable(wish), form = formOf(type), message = this.schema.messages.get(type);
    const fields = form === "message" ? value : wellKnown(form, value);
    this.declarations.push(`${typeName(type)} ${name} = ${upper(type)}__INIT;`);
    if (!message || !isObject(fields)) this.statements.push(`/* Fill in ${name}. */`);
    else for (const [key, inner] of Object.entries(fields)) if (inner !== null) this.#field(name, message.field(key), inner);
    return name;
  }

  /**
   * Return the C expression for one value of a field.
   * @param {Field} field @param {unknown} value @param {string} wish @returns {string}
   */
  #value(field, value, wish) {
    if (field.type === "message") return `&${this.message(field.typeName, value, wish)}`;
    if (value instanceof Secret && /^(string|bytes)$/.test(field.type)) this.hasSecrets = true;
    if (field.type === "string") return string(value instanceof Secret ? value : String(value));
    if (field.type === "bytes") {
      if (value instanceof Secret) return `{strlen(${string(value)}), (uint8_t *)${string(value)}}`;
      const bytes = toBytes(String(value));
      return `{${bytes.length}, (uint8_t *)${literal(toText(String(value)) ?? bytes)}}`;
    }
    const choice = field.enum?.nameOf(String(value)) ?? "";
    if (field.type === "enum" && field.choices?.includes(choice)) return `${upper(field.typeName)}__${checked(choice)}`;
    if (/^(NaN|-?Infinity)$/.test(String(value))) return `strtod("${value}", NULL)`;
    if (value === "-9223372036854775808") return "INT64_MIN"; // C has no literal for this value
    if (!/^(true|false|-?\d[-+.\de]*)$/.test(String(value))) return "0 /* fill in */";
    return `${value}${/^\d{19,}$/.test(String(value)) && /^(uint|fixed)/.test(field.type) ? "u" : ""}`;
  }

  /** @param {string} owner @param {Field | undefined} field @param {unknown} value */
  #field(owner, field, value) {
    if (!field) return;
    const plain = checked(field.name).toLowerCase(), member = RESERVED.has(plain) ? `${plain}_` : plain, type = field.owner.name;
    if (field.repeated) return this.#list(owner, field, member, value);
    const expression = (field.type === "bytes" ? "(ProtobufCBinaryData)" : "") + this.#value(field, value, member);
    if (field.hasSetter) this.statements.push(`${upper(type).toLowerCase()}__set_${plain}(&${owner}, ${expression});`);
    else this.statements.push(`${owner}.${member} = ${expression};`);
    if (field.oneof) this.statements.push(`${owner}.${upper(field.oneof).toLowerCase()}_case = ${upper(type)}__${upper(field.oneof)}_${upper(field.name)};`);
    else if (field.owner.file.proto2 && !field.protoRequired && !/^(string|message)$/.test(field.type)) this.statements.push(`${owner}.has_${member} = true;`);
  }

  /** @param {string} owner @param {Field} field @param {string} member @param {unknown} value */
  #list(owner, field, member, value) {
    const list = field.entry && isObject(value) ? Object.entries(value).map(([key, inner]) => ({ key, value: inner })) : value;
    if (!Array.isArray(list)) this.statements.push(`/* Fill in ${owner}.${member}. */`);
    else if (list.length > 0) {
      const elements = list.map((inner, i) => this.#value(field, inner, `${member}_${i}`)), name = this.#variable(member);
      const type = field.typeName ? typeName(field.typeName) + (field.type === "message" ? " *" : " ")
        : C_TYPES[field.type] ?? `${/^(uint|fixed)/.test(field.type) ? "u" : ""}int${field.type.slice(-2)}_t `;
      this.declarations.push(`${type}${name}[] = {${elements.join(", ")}};`);
      // The cast makes the code compile with and without the option const_strings.
      this.statements.push(`${owner}.${member} = ${field.type === "string" ? "(void *)" : ""}${name};`, `${owner}.n_${member} = ${list.length};`);
    }
  }
}

/** Return the C statements that make the call and print the replies. @param {Plan["method"]} method */
function calling(method) {
  const own = snake(method.name), stub = `${checked(method.service.prefix || snake(method.service.name))}_${own}`;
  const print = ["rpcrt_print(&reply->base, NULL, text, sizeof text);", "puts(text);"].map((line) => `    ${line}`);
  /** @param {string} expression */
  const once = (expression) => [`code = ${expression};`, "if (code == RPCRT_OK) {", ...print, "}", "return code;"];
  const each = [`while (${stub}_next(call, &reply)) {`, ...print, "}", `return ${stub}_finish(call);`];
  if (!method.clientStreams) {
    return method.serverStreams ? [`${stub}_open(call, &request);`, ...each]
      : once(`${stub}${/^(rpc|method|serve|service)$/.test(own) ? "_" : ""}(call, &request, &reply)`);
  }
  return [`${stub}_open(call);`, `if (${stub}_send(call, &request)) {`, `    ${stub}_close_send(call);`, "}",
    ...method.serverStreams ? each : once(`${stub}_finish(call, &reply)`)];
}

/** Return the C calls that set each key's first value, and add the others. @param {Plan["metadata"]} metadata */
const metadataSteps = (metadata) => metadata.map(([key, value], i) => {
  const isFirst = metadata.findIndex(([other]) => other === key) === i;
  if (key.endsWith("-bin") && typeof value === "string") {
    return `rpcrt_call_${isFirst ? "set" : "add"}_metadata(call, ${literal(key)}, ${literal(toBytes(value))}, ${toBytes(value).length})`;
  }
  return isFirst ? `rpcrt_call_set_metadata_text(call, ${literal(key)}, ${string(value)})`
    : `rpcrt_call_add_metadata(call, ${literal(key)}, ${string(value)}, strlen(${string(value)}))`;
});

/** @param {Plan} plan */
function source({ server, method, request, metadata, token, deadlineMs }) {
  const builder = new Builder(method.schema), address = server.address ?? location.origin;
  builder.message(method.requestName, request, "request");
  /** @param {string[]} lines */
  const indent = (lines) => lines.map((line) => line && `    ${line}`).join("\n");
  const steps = [
    `rpcrt_channel_new(${literal(address)}, NULL, &channel)`, `rpcrt_call_new(channel, ${deadlineMs || "RPCRT_NO_DEADLINE"}, &call)`,
    ...token ? ['rpcrt_call_set_metadata_text(call, "authorization", bearer)'] : [],
    ...metadataSteps(metadata),
  ];
  const hasSecrets = builder.hasSecrets || token || metadata.some(([, value]) => value instanceof Secret);
  const file = `${method.file.name.replace(/\.proto$/, "").replace(/\W/g, "_").replace(/^(?=\d)/, "file_")}_proto`;
  return `#include "${checked(method.file.name, /^[\w./-]+$/).replace(/\.proto$/, "")}.client.h"
#include <rpcrt/print.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

${hasSecrets ? READ_SECRET : ""}static enum rpcrt_code
make_call(struct rpcrt_call *call)
{
${indent([...builder.declarations, `const ${typeName(method.replyName)} *reply;`, ...method.serverStreams ? [] : ["enum rpcrt_code code;"],
    "char text[4096];", "", ...builder.statements, ...calling(method).map((line) => line.replace("base, NULL", `base, &${file}`))])}
}

int
main(void)
{
${indent(["struct rpcrt_channel *channel = NULL;", "struct rpcrt_call *call = NULL;", ...token ? ["char bearer[4096];"] : [], "int failed = 1;", "",
    ...token ? ['snprintf(bearer, sizeof bearer, "Bearer %s", secret("TOKEN"));'] : [],
    .../^(https|tls|grpcs|connects)/.test(address) ? ["/* Replace NULL with options that name your certificates. */"] : []])}
    if (${steps.map((step) => `${step} != RPCRT_OK`).join(" ||\n        ")}) {
        fprintf(stderr, "%s\\n", rpcrt_last_error());
    } else if (make_call(call) != RPCRT_OK) {
        fprintf(stderr, "%s\\n", rpcrt_call_message(call));
    } else {
        failed = 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
`;
}

/** @param {Plan} plan */
export function program(plan) {
  try {
    return source(plan);
  } catch (error) {
    if (error instanceof UnsafeName) return "/* The server's schema has a name that can't be used in C. */\n";
    throw error;
  }
}
