// @ts-check
// Reads an OTLP request by its field numbers, so that two encodings can be compared.

import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';

/**
 * @typedef {{ [field: number]: Shape }} Shape the fields that are messages
 * @typedef {{ [field: number]: any[] }} Message the values of each field; bytes are Latin-1
 */

const ATTRIBUTE = { 2: {} };
const SPAN = { 9: ATTRIBUTE, 15: {} };
const REQUEST = { 1: { 1: { 1: ATTRIBUTE }, 2: { 1: {}, 2: SPAN } } };

/**
 * A varint of zero is left out, since it means the same as none. Other values keep their wire type.
 * @param {Uint8Array} bytes
 * @param {Shape} shape
 * @returns {Message}
 */
export function decode(bytes, shape = REQUEST) {
  const reader = new BinaryReader(bytes);
  /** @type {Message} */
  const message = {};
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    let value;
    if (type === WireType.Varint) value = reader.uint32();
    else if (type === WireType.Bit64) value = BigInt(reader.fixed64());
    else if (type === WireType.Bit32) value = { fixed32: reader.fixed32() };
    else if (field in shape) value = decode(reader.bytes(), shape[field]);
    else value = Buffer.from(reader.bytes()).toString('latin1');
    if (value !== 0) (message[field] ??= []).push(value);
  }
  return message;
}

/**
 * @param {Message[]} attributes
 * @param {string} key
 * @returns {any} a string or an integer, or undefined if the key is absent
 */
function attribute(attributes, key) {
  const value = attributes.find((one) => one[1][0] === key)?.[2][0];
  return (value?.[1] ?? value?.[3])?.[0];
}

/**
 * What rpcrt knows of each span in a request.
 * @param {Message} request
 */
export function spansOf(request) {
  const [resourceSpans] = request[1];
  const hex = (text = '') => Buffer.from(text, 'latin1').toString('hex');
  return /** @type {Message[]} */ (resourceSpans[2][0][2]).map((span) => ({
    service: attribute(resourceSpans[1][0][1], 'service.name'),
    traceId: hex(span[1][0]),
    spanId: hex(span[2][0]),
    parentId: hex(span[4]?.[0]),
    name: String(span[5][0]),
    server: span[6][0] === 2,
    start: BigInt(span[7][0]),
    end: BigInt(span[8][0]),
    code: attribute(span[9], 'rpc.status_code'),
    address: attribute(span[9], 'server.address'),
    port: attribute(span[9], 'server.port'),
    traceFlags: span[16][0].fixed32 & 0xff,
  }));
}

/** @typedef {ReturnType<typeof spansOf>[number]} Span */
