// @ts-check
// What all checks with grpc-js share.

import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import assert from 'node:assert/strict';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';

/**
 * A client with one function for each method of the service.
 * @param {import('./schema.js').AnyService} service
 * @param {URL} address
 * @param {grpc.ClientOptions} options
 * @returns {any}
 */
export function makeClient(service, { host, hostname, protocol }, options = {}) {
  /** @type {Record<string, grpc.MethodDefinition<any, any>>} */
  const definition = {};
  for (const method of service.methods) {
    definition[method.localName] = {
      path: `/${service.typeName}/${method.name}`,
      requestStream: ['client_streaming', 'bidi_streaming'].includes(method.methodKind),
      responseStream: ['server_streaming', 'bidi_streaming'].includes(method.methodKind),
      requestSerialize: (message) =>
        Buffer.from(toBinary(method.input, create(method.input, message))),
      requestDeserialize: (bytes) => fromBinary(method.input, bytes),
      responseSerialize: (message) => Buffer.from(toBinary(method.output, message)),
      responseDeserialize: (bytes) => fromBinary(method.output, bytes),
    };
  }
  // grpc-js sends even an IP address as TLS's server name, which Node.js refuses. So it gets a name
  // to send, and the certificate must still carry the address.
  const address = hostname.replace(/^\[|\]$/g, '');
  const credentials =
    protocol === 'https:'
      ? grpc.credentials.createSsl(null, null, null, {
          checkServerIdentity: (_, certificate) => checkServerIdentity(address, certificate),
        })
      : grpc.credentials.createInsecure();
  const Client = grpc.makeGenericClientConstructor(definition, service.typeName);
  return new Client(host, credentials, {
    'grpc.use_local_subchannel_pool': 1,
    ...(protocol === 'https:' && isIP(address) && { 'grpc.ssl_target_name_override': 'localhost' }),
    ...options,
  });
}

/**
 * Calls a method with one reply. The promise has the `call` as a property.
 * @param {any} client
 * @param {string} method
 * @param {object} request
 * @param {grpc.Metadata} metadata
 * @param {grpc.CallOptions} options
 * @returns {Promise<any> & { call: any }}
 */
export function ask(client, method, request, metadata = new grpc.Metadata(), options = {}) {
  let call;
  const reply = new Promise((resolve, reject) => {
    call = client[method](
      request,
      metadata,
      options,
      (/** @type {any} */ error, /** @type {any} */ value) =>
        error ? reject(error) : resolve(value),
    );
  });
  return Object.assign(reply, { call });
}

/**
 * Waits for a call to fail and returns why.
 * @param {Promise<unknown>} promise
 * @returns {Promise<any>}
 */
export async function failure(promise) {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error('the call should have failed, and ended well');
}

/**
 * @param {grpc.ServiceError} error
 * @param {grpc.status} code
 */
export function assertCode(error, code) {
  assert.equal(grpc.status[error.code], grpc.status[code], `status ${error.message}`);
}

/** @param {AsyncIterable<any>} call */
export async function sizes(call) {
  const all = [];
  for await (const { payload } of call) all.push(payload?.body.length ?? 0);
  return all;
}
