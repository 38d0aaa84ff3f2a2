// @ts-check
// The services under test on connect-node: Connect, gRPC and gRPC-Web over HTTP/1.1 and HTTP/2,
// all on one port of the loopback interface.
// usage: node reference-server.js PORT [odd | KEY.pem CERT.pem]
// It prints its address (port 0: any). odd: each answer has headers that not every client knows.

import { readFileSync } from 'node:fs';
import * as http2 from 'node:http2';
import { setTimeout } from 'node:timers/promises';
import { ConnectError } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { Extra, TestService } from './lib/schema.js';
import { plainServer } from './lib/plain-server.js';
import { ECHO_ASCII, ECHO_BINARY, zeros } from './lib/samples.js';

/**
 * @typedef {import('@connectrpc/connect').HandlerContext} Context
 * @typedef {import('./lib/schema.js').AnyMessage} AnyMessage
 * @typedef {Record<string, (request: AnyMessage, context: Context) => any>} Handlers
 */

/** @param {Context} context */
function echoMetadata(context) {
  const ascii = context.requestHeader.get(ECHO_ASCII);
  const binary = context.requestHeader.get(ECHO_BINARY);
  if (ascii !== null) context.responseHeader.set(ECHO_ASCII, ascii);
  if (binary !== null) context.responseTrailer.set(ECHO_BINARY, binary);
}

/** @param {AnyMessage} status */
function failIfAsked(status) {
  if (status?.code) throw new ConnectError(status.message, status.code);
}

/**
 * @param {AnyMessage} request
 * @param {Context} context
 */
function answer(request, context) {
  echoMetadata(context);
  failIfAsked(request.responseStatus);
  return { payload: zeros(request.responseSize) };
}

/**
 * Ends early with the reason if the call is cancelled or its deadline has passed.
 * @param {number} ms
 * @param {AbortSignal} signal
 */
async function sleep(ms, signal) {
  try {
    await setTimeout(ms, undefined, { signal });
  } catch {
    throw signal.reason;
  }
}

/**
 * @param {AnyMessage} request
 * @param {AbortSignal} signal
 */
async function* replies(request, signal) {
  for (const { size, intervalUs } of request.responseParameters) {
    if (intervalUs) await sleep(intervalUs / 1000, signal);
    yield { payload: zeros(size) };
  }
}

/** @type {Handlers} */
const testService = {
  emptyCall: () => ({}),
  unaryCall: answer,
  cacheableUnaryCall: answer,
  async *streamingOutputCall(request, context) {
    echoMetadata(context);
    failIfAsked(request.responseStatus);
    yield* replies(request, context.signal);
  },
  async streamingInputCall(requests) {
    let sum = 0;
    for await (const { payload } of requests) sum += payload?.body.length ?? 0;
    return { aggregatedPayloadSize: sum };
  },
  async *fullDuplexCall(requests, context) {
    echoMetadata(context);
    for await (const request of requests) {
      failIfAsked(request.responseStatus);
      yield* replies(request, context.signal);
    }
  },
};

let givenUp = 0n;

/** @type {Handlers} */
const extra = {
  look: answer,
  fail({ code, message, details }) {
    const error = new ConnectError(message, code);
    // What connect-node itself keeps of details that it received.
    error.details = details.map((/** @type {AnyMessage} */ { type, value }) => ({ type, value }));
    throw error;
  },
  async wait({ waitMs }, context) {
    const left = context.timeoutMs();
    try {
      await sleep(waitMs, context.signal);
    } catch (reason) {
      givenUp++;
      throw reason;
    }
    return { timeLeftMs: BigInt(Math.floor(left ?? -1)), givenUp };
  },
};

/** @param {import('@connectrpc/connect').ConnectRouter} router */
const routes = (router) => router.service(TestService, testService).service(Extra, extra);
const handler = connectNodeAdapter({ routes, requestPathPrefix: process.env.INTEROP_PATH ?? '' });

/** Headers as proxies and others add them: HTTP allows each. With its own an answer has 64. */
const ODD = {
  'x-city': 'Zürich',
  'x-tab': 'a\tb',
  'x~y!z': 'yes',
  'x-empty': '',
  'set-cookie': ['a=1; Path=/', 'b=2'],
  ...Object.fromEntries(Array.from({ length: 55 }, (_, at) => [`x-many-${at}`, `${at}`])),
};

/** @type {typeof handler} */
function oddly(request, response) {
  for (const [name, value] of Object.entries(ODD)) response.setHeader(name, value);
  handler(request, response);
}

const [port, key, cert] = process.argv.slice(2);
const odd = key === 'odd';
const server = key && !odd
  ? http2.createSecureServer(
      { key: readFileSync(key), cert: readFileSync(cert), allowHTTP1: true },
      handler,
    )
  : plainServer(odd ? oddly : handler);
server.listen(Number(port), '127.0.0.1', () => {
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  console.log(`http${cert ? 's' : ''}://127.0.0.1:${port}`);
});
