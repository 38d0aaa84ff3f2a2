// Reads a google.protobuf.FileDescriptorSet. Only names are read at first; fields and
// comments are read when they are needed, so that a large schema opens quickly.
import { kindOf, snake } from "./values.js";

const TYPES = ["", "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "message",
  "message", "bytes", "uint32", "enum", "sfixed32", "sfixed64", "sint32", "sint64"];
// Field numbers of options: rpcrt/v1/options.proto, descriptor.proto, google/api/field_behavior.proto.
const SENSITIVE = 58100, REQUIRED = 58101, C_PREFIX = 58100, DEPRECATED = 3, DEBUG_REDACT = 16, MAP_ENTRY = 7, PACKED = 2,
  FIELD_BEHAVIOR = 1052;
// For editions: the field numbers of `features` in file and field options, two features' numbers, and their
// values.
const FILE_FEATURES = 50, FIELD_FEATURES = 21, PRESENCE = 1, ENCODING = 5, EXPLICIT = 1, LEGACY_REQUIRED = 3, DELIMITED = 2;
/** The field number of the option (pb.enumvalue.json). */
const VALUE_JSON = 998;
/** The snake_case names of fields that count as secrets even if the .proto doesn't mark them. */
const SECRET_NAME = /(^|_)(password|passphrase|secret|(access|api|private|secret)_?key|(?<!(^|_)page_)token)s?$/;

const decoder = new TextDecoder();

/** A message in protobuf's wire format. */
class Wire {
  /** @param {Uint8Array} [bytes] */
  constructor(bytes = new Uint8Array()) {
    /** @type {[number, number | Uint8Array][]} */
    this.fields = [];
    let at = 0;
    const varint = () => { // returns only the low 32 bits
      let value = 0;
      for (let shift = 0; ; shift += 7) {
        if (at >= bytes.length) throw new Error("The server's descriptors are damaged.");
        if (shift < 32) value |= (bytes[at] & 127) << shift;
        if (bytes[at++] < 128) return value;
      }
    };
    while (at < bytes.length) {
      const key = varint() >>> 0, kind = key & 7;
      if (kind === 0) this.fields.push([key >>> 3, varint()]);
      else if (kind === 2) {
        const size = varint() >>> 0;
        this.fields.push([key >>> 3, bytes.subarray(at, at += size)]);
      } else at += kind === 1 ? 8 : kind === 5 ? 4 : 0;
    }
  }

  /** @param {number} n */
  all(n) {
    return this.fields.filter(([number]) => number === n).map(([, value]) => value);
  }

  /** @param {number} n */
  blocks(n) {
    return this.all(n).filter((value) => typeof value !== "number");
  }

  /** @param {number} n */
  number(n) {
    return this.all(n).findLast((value) => typeof value === "number");
  }

  /** Return the values of the repeated varint field `n`, packed or not. @param {number} n */
  numbers(n) {
    return this.all(n).flatMap((value) => {
      if (typeof value === "number") return value;
      const list = [];
      for (let i = 0, sum = 0, shift = 0; i < value.length; i++) {
        sum |= (value[i] & 127) << shift;
        shift += 7;
        if (value[i] >= 128) continue;
        list.push(sum);
        sum = shift = 0;
      }
      return list;
    });
  }

  /** @param {number} n */
  text(n) {
    return decoder.decode(this.blocks(n).at(-1));
  }

  /** @param {number} n */
  one(n) {
    return new Wire(this.blocks(n).at(-1));
  }

  /** @param {number} n */
  each(n) {
    return this.blocks(n).map((bytes) => new Wire(bytes));
  }
}

/**
 * Return a feature's value in `options`, or undefined if unset.
 * @param {Wire} options @param {number} n the field number of the FeatureSet @param {number} feature
 */
const featureIn = (options, n, feature) => options.each(n).map((set) => set.number(feature)).findLast((value) => value !== undefined);

class File {
  /** @type {Map<string, Wire> | undefined} */
  #locations;

  /** @param {Wire} wire */
  constructor(wire) {
    this.wire = wire;
    this.name = wire.text(1);
    this.proto2 = !/^(proto3|editions)$/.test(wire.text(12));
    this.editions = wire.text(12) === "editions";
    /** The field_presence that an editions file's fields inherit. */
    this.presence = featureIn(wire.one(8), FILE_FEATURES, PRESENCE) ?? EXPLICIT;
    /** The message_encoding that the file's fields inherit. */
    this.encoding = featureIn(wire.one(8), FILE_FEATURES, ENCODING);
  }

  /** Return a declaration's leading and trailing comments, or "". @param {string} path as in SourceCodeInfo */
  comment(path) {
    this.#locations ??= new Map(this.wire.one(9).each(1).filter((place) => place.fields.some(([n]) => n === 3 || n === 4))
      .map((place) => [place.numbers(1).join(), place]));
    const place = this.#locations.get(path);
    return [3, 4].map((n) => (place?.text(n) ?? "").replace(/^ /gm, "").replace(/^\*?\n+/, "").trimEnd()).filter(Boolean).join("\n\n");
  }
}

export class Field {
  /** @param {Message} owner @param {Wire} wire @param {number} index @param {string[]} oneofs */
  constructor(owner, wire, index, oneofs) {
    const options = wire.one(8), oneof = wire.number(9), typeName = owner.schema.resolve(wire.text(6), owner.name, wire.text(1));
    this.owner = owner;
    this.index = index;
    this.name = wire.text(1);
    this.jsonName = wire.text(10) || this.name.replace(/_+(.?)/g, (_, letter) => letter.toUpperCase());
    this.type = TYPES[wire.number(5) ?? (owner.schema.enums.has(typeName) ? 14 : 11)] ?? "message";
    this.typeName = typeName;
    this.repeated = wire.number(4) === 3;
    const presence = owner.file.editions && !this.repeated && oneof === undefined
      ? featureIn(options, FIELD_FEATURES, PRESENCE) ?? (this.type === "message" ? 0 : owner.file.presence) : 0;
    /**
     * True if the field is encoded as a group, which is not supported. The feature doesn't apply to maps.
     * @type {boolean}
     */
    this.delimited = this.type === "message" && (featureIn(options, FIELD_FEATURES, ENCODING) ?? owner.file.encoding) === DELIMITED &&
      ![owner, owner.schema.messages.get(typeName)].some((message) => message?.wire.one(7).number(MAP_ENTRY));
    /** True if the field has proto3's `optional`. */
    this.optional = Boolean(wire.number(17));
    /** True if the generated C has a setter for the field. */
    this.hasSetter = this.optional || (presence === EXPLICIT && !owner.wire.one(7).number(MAP_ENTRY) && !options.number(DEPRECATED));
    this.oneof = oneof === undefined || this.optional ? "" : oneofs[oneof];
    this.oneofIndex = oneof;
    /** The value of `[default = …]`, as text. */
    this.defaultText = wire.text(7);
    /** True if the receiver can distinguish the default value from an unset field. */
    this.hasPresence = !this.repeated && (oneof !== undefined || owner.file.proto2 || this.type === "message" ||
      presence === EXPLICIT || presence === LEGACY_REQUIRED ||
      // These properties reveal a proto2 file that protobuf.js labels as proto3.
      wire.all(7).length > 0 || wire.number(4) === 2 || options.number(PACKED) === 0);
    /** True for proto2's `required`, and for LEGACY_REQUIRED in editions. */
    this.protoRequired = wire.number(4) === 2 || presence === LEGACY_REQUIRED;
    this.required = this.protoRequired || Boolean(options.number(REQUIRED)) || options.numbers(FIELD_BEHAVIOR).includes(2);
    this.sensitive = Boolean(options.number(SENSITIVE) || options.number(DEBUG_REDACT)) ||
      (/^(string|bytes)$/.test(kindOf(this)) && SECRET_NAME.test(snake(this.name)));
  }

  get comment() {
    return this.owner.file.comment(`${this.owner.path},2,${this.index}`);
  }

  get oneofComment() {
    return this.owner.file.comment(`${this.owner.path},8,${this.oneofIndex}`);
  }

  /** The field's message type; undefined for other types, or if the server omitted the type's file. */
  get message() {
    return this.owner.schema.messages.get(this.typeName);
  }

  get enum() {
    return this.owner.schema.enums.get(this.typeName);
  }

  /** The names of the enum's values; undefined unless the field is a known enum. */
  get choices() {
    return this.enum?.names;
  }

  /** The key and value fields of a map; undefined for other fields. */
  get entry() {
    const message = this.repeated ? this.message : undefined;
    return message?.wire.one(7).number(MAP_ENTRY) ? { key: message.fields[0], value: message.fields[1] } : undefined;
  }

  /** The type as a .proto spells it. @returns {string} */
  get label() {
    const { entry } = this;
    if (entry) return `map<${entry.key.label}, ${entry.value.label}>`;
    return (this.repeated ? "repeated " : this.optional ? "optional " : "") + (this.typeName.replace(/.*\./, "") || this.type);
  }
}

/**
 * Return true unless a field is a group or an extension. protobuf.js lists extensions among the fields.
 * @param {Wire} field
 */
const isSupported = (field) => field.number(5) !== 10 && !field.text(2) && !field.text(1).startsWith(".");

export class Message {
  /** @type {Field[] | undefined} */
  #fields;

  /** @param {Schema} schema @param {File} file @param {string} name @param {string} path @param {Wire} wire */
  constructor(schema, file, name, path, wire) {
    this.schema = schema;
    this.file = file;
    this.name = name;
    this.path = path;
    this.wire = wire;
  }

  /** @returns {Field[]} */
  get fields() {
    if (!this.#fields) {
      const oneofs = this.wire.each(8).map((oneof) => oneof.text(1));
      this.#fields = this.wire.each(2).flatMap((field, i) => isSupported(field) ? new Field(this, field, i, oneofs) : [])
        .filter((field) => !field.delimited);
    }
    return this.#fields;
  }

  get comment() {
    return this.file.comment(this.path);
  }

  /** Return the field with this .proto name or JSON name, if any. @param {string} key */
  field(key) {
    return this.fields.find((field) => field.name === key || field.jsonName === key);
  }
}

export class Enum {
  /** @param {File} file @param {string} path @param {Wire} wire */
  constructor(file, path, wire) {
    this.file = file;
    this.path = path;
    this.wire = wire;
  }

  get names() {
    return this.wire.each(2).map((value) => value.text(1));
  }

  /** Return the .proto's name for a value's name in JSON. Other text stays as it is. @param {string} text */
  nameOf(text) {
    const found = this.wire.each(2).find((value) => {
      const json = value.one(3).one(VALUE_JSON);
      return json.blocks(1).length > 0 && json.text(1) === text;
    });
    return found?.text(1) ?? text;
  }

  get comment() {
    return this.file.comment(this.path);
  }

  /** Return the comment on a value. @param {number} index in `names` */
  commentOn(index) {
    return this.file.comment(`${this.path},2,${index}`);
  }
}

export class Method {
  /** @param {Schema} schema @param {File} file @param {{name: string, prefix: string}} service @param {string} place @param {Wire} wire */
  constructor(schema, file, service, place, wire) {
    this.schema = schema;
    this.file = file;
    this.service = service;
    this.place = place;
    this.name = wire.text(1);
    this.path = `${service.name}/${this.name}`;
    this.requestName = schema.resolve(wire.text(2), service.name);
    this.replyName = schema.resolve(wire.text(3), service.name);
    this.clientStreams = Boolean(wire.number(5));
    this.serverStreams = Boolean(wire.number(6));
    this.readOnly = wire.one(4).number(34) === 1;
  }

  get comment() {
    return this.file.comment(this.place);
  }
}

export class Schema {
  /** @type {Map<string, Message>} */
  messages = new Map();
  /** @type {Map<string, Enum>} */
  enums = new Map();
  /** @type {Map<string, Method[]>} */
  services = new Map();

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    const files = new Wire(bytes).each(1).map((wire) => ({ wire, file: new File(wire), scope: wire.text(2) && `${wire.text(2)}.` }));
    for (const { wire, file, scope } of files) this.#addTypes(file, scope, ["4", "5"], wire.each(4), wire.each(5));
    for (const { wire, file, scope } of files) {
      wire.each(6).forEach((one, i) => {
        const service = { name: scope + one.text(1), prefix: one.one(3).text(C_PREFIX) };
        this.services.set(service.name, one.each(2).map((method, j) => new Method(this, file, service, `6,${i},2,${j}`, method)));
      });
    }
  }

  /**
   * Return the full name of a type. A relative name is looked up from the innermost scope outwards.
   * A map entry matches only its own field: protobuf.js names the entry of `map<string, Item> item` "Item".
   * @param {string} name @param {string} scope @param {string} [field]
   */
  resolve(name, scope, field = "") {
    if (!name || name.startsWith(".")) return name.slice(1);
    const plain = (/** @type {string} */ text) => text.replaceAll("_", "").toLowerCase(), own = plain(`${scope}.${field}`);
    for (const parts = scope.split("."); parts.length > 0; parts.pop()) {
      const full = [...parts, name].join("."), message = this.messages.get(full);
      if (message?.wire.one(7).number(MAP_ENTRY) && ![own, `${own}entry`].includes(plain(full))) continue;
      if (message || this.enums.has(full)) return full;
    }
    return name;
  }

  /** @param {File} file @param {string} scope @param {string[]} paths in SourceCodeInfo @param {Wire[]} messages @param {Wire[]} enums */
  #addTypes(file, scope, [path, enumsPath], messages, enums) {
    enums.forEach((wire, i) => this.enums.set(scope + wire.text(1), new Enum(file, `${enumsPath},${i}`, wire)));
    messages.forEach((wire, i) => {
      const name = scope + wire.text(1);
      this.messages.set(name, new Message(this, file, name, `${path},${i}`, wire));
      this.#addTypes(file, `${name}.`, [`${path},${i},3`, `${path},${i},4`], wire.each(3), wire.each(4));
    });
  }
}
