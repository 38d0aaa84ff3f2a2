// @ts-check
// Collects what kvd and petstored send with --trace-to. OpenTelemetry's own exporter then sends
// the same spans, and each pair of requests must be equal, field for field.
// usage: node otlp.js     (in an empty folder, with the programs in PATH)

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { TracerProvider } from '@opentelemetry/sdk-trace';
import { decode, spansOf } from './lib/otlp-wire.js';
import { check, run } from './lib/suite.js';

/** @typedef {import('./lib/otlp-wire.js').Span} Span */

const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const CALLER = '00f067aa0ba902b7';
const SERVER_FAULTS = 'UNKNOWN DEADLINE_EXCEEDED UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS';
const version = execFileSync('kvd', ['--version']).toString().split(' ')[1];

async function collect() {
  /** @type {{ line: string, type?: string, body: Buffer }[]} */
  const requests = [];
  const collector = { requests, status: 200, url: '' };
  const server = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined); // its sender may be ending
    const line = `${request.method} ${request.url}`;
    if (body) requests.push({ line, type: request.headers['content-type'], body });
    response.writeHead(collector.status, { 'content-type': 'application/x-protobuf' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  collector.url = `http://127.0.0.1:${/** @type {any} */ (server.address()).port}`;
  return collector;
}
const ours = await collect();
const theirs = await collect();

/** @param {string} command */
async function start(command) {
  const words = ['--pdeathsig', 'KILL', ...command.split(' '), '--trace-to', ours.url];
  const child = spawn('setpriv', words, { stdio: ['ignore', 'pipe', 'pipe'] });
  const daemon = { child, ended: once(child, 'close'), address: '', admin: '', log: '' };
  child.stderr.on('data', (data) => (daemon.log += data));
  for await (const line of createInterface(child.stdout)) {
    daemon[daemon.address ? 'admin' : 'address'] = line.replace(/.* listening on /, '');
    if (command.includes('--admin-listen') && !daemon.admin) continue;
    child.stdout.resume();
    return daemon;
  }
  await daemon.ended;
  throw new Error(`${command} did not start: ${daemon.log}`);
}
const kvd = await start('kvd --engine memory --no-auth --listen ipc://store');
const shop = await start(
  'petstored --listen http://127.0.0.1:0 --kv ipc://store --payment ipc://nobody ' +
    '--hash-memory 64K --hash-passes 1 --admin-listen http://127.0.0.1:0',
);

/**
 * Everything that says "secret" must stay out of the spans; the error message has the id.
 * @param {string} method
 * @param {object} request
 */
function call(method, request) {
  return fetch(`${shop.address}/${method}`, {
    method: 'POST',
    body: JSON.stringify(request),
    headers: {
      'content-type': 'application/json',
      traceparent: `00-${TRACE}-${CALLER}-01`,
      tracestate: 'vendor=secret',
      note: 'secret',
    },
  });
}
const getPet = () => call('petstore.v1.Petstore/GetPet', { petId: 'secret' });

/**
 * @template T
 * @param {() => T | Promise<T>} look
 * @returns {Promise<NonNullable<T>>}
 */
async function until(look) {
  for (;;) {
    const found = await look();
    if (found) return found;
    await sleep(20);
  }
}

/** @param {(span: Span) => boolean} wanted */
const arrival = (wanted) =>
  until(() => ours.requests.flatMap((one) => spansOf(decode(one.body))).find(wanted));

/**
 * Has OpenTelemetry make the spans of one service, and send them in one request.
 * @param {Span[]} spans
 */
async function exportByNode(spans) {
  /** @type {import('@opentelemetry/sdk-trace').ReadableSpan[]} */
  const ended = [];
  let current = spans[0];
  const nothing = async () => {};
  const tracer = new TracerProvider({
    resource: resourceFromAttributes({ 'service.name': current.service, 'host.name': hostname() }),
    idGenerator: { generateTraceId: () => current.traceId, generateSpanId: () => current.spanId },
    spanProcessors: [
      { onStart() {}, onEnd: (span) => ended.push(span), forceFlush: nothing, shutdown: nothing },
    ],
  }).getTracer('rpcrt', version);
  /** @type {(ns: bigint) => [number, number]} */
  const time = (ns) => [Number(ns / 1_000_000_000n), Number(ns % 1_000_000_000n)];

  for (current of spans) {
    const { traceId, parentId, traceFlags, server, name, code } = current;
    const parent = { traceId, spanId: parentId, traceFlags, isRemote: server };
    const span = tracer.startSpan(
      name,
      {
        kind: server ? SpanKind.SERVER : SpanKind.CLIENT,
        startTime: time(current.start),
        attributes: { 'rpc.system.name': 'rpcrt', 'rpc.method': name, 'rpc.status_code': code },
      },
      parentId ? trace.setSpanContext(ROOT_CONTEXT, parent) : ROOT_CONTEXT,
    );
    if (server ? SERVER_FAULTS.split(' ').includes(code) : code !== 'OK') {
      span.setAttribute('error.type', code).setStatus({ code: SpanStatusCode.ERROR });
    }
    if (current.address) span.setAttribute('server.address', current.address);
    if (current.port) span.setAttribute('server.port', current.port);
    span.end(time(current.end));
  }
  const exporter = new OTLPTraceExporter({ url: `${theirs.url}/v1/traces` });
  await new Promise((resolve) => exporter.export(ended, resolve));
  await exporter.shutdown();
  return theirs.requests.pop();
}

check('otlp', 'collector', 'a trace leads from the caller through two servers', async () => {
  const before = BigInt(Date.now() - 60_000) * 1_000_000n;
  assert.match(await (await getPet()).text(), /secret/);
  const client = await arrival((one) => one.traceId === TRACE && !one.server && one.code === 'OK');
  const store = await arrival((span) => span.parentId === client.spanId);
  const server = await arrival((span) => span.spanId === client.parentId);
  const after = BigInt(Date.now() + 60_000) * 1_000_000n;
  assert.deepEqual(
    [server, client, store].map((span) => [span.service, span.name, span.server, span.code]),
    [
      ['petstored', 'petstore.v1.Petstore/GetPet', true, 'NOT_FOUND'],
      ['petstored', 'kv.v1.Kv/Range', false, 'OK'],
      ['kvd', 'kv.v1.Kv/Range', true, 'OK'],
    ],
  );
  assert.equal(server.parentId, CALLER);
  assert.deepEqual([client.address, client.port], ['store', undefined]);
  assert.ok(before < server.start && server.start < server.end && server.end < after);
});

check('otlp', 'collector', 'failed calls and new traces arrive', async () => {
  kvd.child.kill('SIGTERM');
  assert.deepEqual(await kvd.ended, [0, null]);
  getPet().catch(() => {}); // the shop tries its store again and again
  await fetch(`${shop.address}/healthz`);
  await arrival((span) => span.traceId === TRACE && !span.server && span.code === 'UNAVAILABLE');
  await arrival((span) => span.name === 'grpc.health.v1.Health/Check' && span.parentId === '');
});

check('otlp', 'opentelemetry', 'its exporter sends the same requests', async () => {
  assert.ok(ours.requests.length > 0);
  for (const request of [...ours.requests]) {
    const message = decode(request.body);
    const expected = await exportByNode(spansOf(message));
    assert.ok(expected, "OpenTelemetry's exporter sent nothing");
    assert.deepEqual({ ...request, body: message }, { ...expected, body: decode(expected.body) });
    assert.ok(!request.body.includes('secret'), 'a span has a secret');
  }
});

check('otlp', 'collector', 'rejected spans are counted and logged', async () => {
  ours.status = 400;
  assert.equal((await call('grpc.health.v1.Health/Check', {})).status, 200);
  await until(async () => {
    const page = await (await fetch(`${shop.admin}/metrics`)).text();
    return /^rpcrt_spans_sent_total [1-9][^]*^rpcrt_spans_dropped_total [1-9]/m.test(page);
  });
  await until(() => /level=warning .*otlp: dropped \d+ spans? for /.test(shop.log));
  assert.doesNotMatch(shop.log, / span="/);
});

check('otlp', 'collector', 'a wrong URL is a usage error', async () => {
  const words = '--engine memory --no-auth --listen ipc://other --trace-to 127.0.0.1:4318';
  const { status, stderr } = spawnSync('kvd', words.split(' '), { timeout: 25_000 });
  assert.equal(status, 2);
  assert.match(String(stderr), /^kvd: --trace-to: .* must begin with http:/);
});

const failed = await run([]);
for (const daemon of [kvd, shop]) {
  daemon.child.kill('SIGKILL');
  await daemon.ended;
  if (failed) console.error(daemon.log);
}
process.exit(failed ? 1 : 0);
