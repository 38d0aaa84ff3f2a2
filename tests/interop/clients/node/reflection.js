// @ts-check
// Serves garden/garden.proto with grpc-js and @grpc/reflection, and uses it with rpcctl. The
// descriptors come from protobuf.js, and differ from protoc's in many details.
// usage: node reflection.js RPCCTL     (in an empty folder)

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';
import { check, run } from './lib/suite.js';

const PREFIX = 'type.googleapis.com/';
const folder = fileURLToPath(new URL('garden', import.meta.url));
/** @type {any} */
const types = loadSync(['garden.proto', 'progress.proto'], {
  includeDirs: [folder],
  keepCase: true,
  longs: String,
  enums: String,
});

/** @type {(type: string, message: object) => object} */
const pack = (type, message) => ({ type_url: PREFIX + type, value: types[type].serialize(message) });

/** @type {any} */
let received;
/** @type {(reply: (request: any) => object) => grpc.handleUnaryCall<any, object>} */
const unary = (reply) => (call, done) => done(null, reply((received = call.request)));

const server = new grpc.Server();
new ReflectionService(types).addToServer(server);
server.addService(types['garden.v1.Garden'], {
  UpdateBed: unary(({ bed }) => ({ ...bed, update_time: { seconds: 86400 } })),
  DigBed: unary((bed) => ({
    metadata: pack('garden.progress.Progress', { percent: 100 }),
    done: true,
    response: pack('garden.v1.Bed', bed),
  })),
  /** @param {grpc.ServerWritableStream<any, object>} call */
  WatchOperation(call) {
    call.write({ metadata: pack('garden.progress.Progress', { step: 'digging' }) });
    call.write({ metadata: { type_url: `${PREFIX}garden.Unknown`, value: Buffer.from('hi') } });
    call.write({ name: call.request.value, done: true });
    call.end();
  },
  Label: unary((text) => text),
});
const port = await promisify(server.bindAsync.bind(server))(
  '127.0.0.1:0',
  grpc.ServerCredentials.createInsecure(),
);

/**
 * Runs rpcctl against the server. Throws unless it exits with 0.
 * @param {string[]} words
 */
const rpcctl = (...words) =>
  promisify(execFile)(process.argv[2], [`grpc://127.0.0.1:${port}`, ...words]);

/** @param {string[]} words */
async function quietly(...words) {
  const { stdout, stderr } = await rpcctl(...words);
  assert.equal(stderr, '');
  return stdout;
}

/** @type {(...words: string[]) => Promise<any>} */
const json = async (...words) => JSON.parse(await quietly(...words));

/** @type {(title: string, body: () => Promise<void>) => void} */
const test = (title, body) => check('grpc', '@grpc/reflection', title, body);

test('rpcctl lists services and methods', async () => {
  assert.match(await quietly('ls'), /^garden\.v1\.Garden$/m);
  assert.match(
    await quietly('ls', '-l', 'garden.v1.Garden'),
    /Garden\/WatchOperation\tgoogle.protobuf.StringValue\tstream garden.operations.Operation\n/,
  );
});

test('describe shows the types that a request uses', async () => {
  const text = await quietly('describe', 'UpdateBed');
  assert.match(text, /map<string, Plant> plants = 3;[^]*\nmessage Plant \{[^]*\n {2}SHADE = 2;/);
  assert.equal(text.match(/DRIP = 1;/g)?.length, 1);
  assert.match(text, /^\/\/ google.protobuf.FieldMask in JSON: /m);
});

// protobuf.js drops comments.
test('describe shows comments with descriptors from protoc', async () => {
  const flags = ['--include_imports', '--include_source_info', '-oset', '-I/usr/include'];
  await promisify(execFile)('protoc', [...flags, `-I${folder}`, 'garden.proto']);
  assert.match(
    await quietly('--descriptors', 'set', 'describe', 'UpdateBed'),
    /^\/\/ Changes the fields[^]*\/\/ Optional. The light that the plant needs.\n {2}Light light/,
  );
});

test('the template of each method can be sent', async () => {
  const methods = (await quietly('ls', 'garden.v1.Garden')).trim().split('\n');
  assert.equal(methods.length, 4);
  for (const method of methods) await rpcctl('call', method, await quietly('template', method));
  const { bed, updateMask } = await json('template', 'UpdateBed');
  assert.deepEqual([bed.watering.interval, bed.plants[''].count, updateMask], ['0s', '0', undefined]);
});

test('masks, maps, enums and well-known types arrive', async () => {
  const bed = {
    displayName: 'North',
    plants: { fern: { count: '9007199254740993', light: 'SHADE', companions: [{ light: 'SUN' }] } },
    watering: { method: 'DRIP', interval: '1.500s' },
    notes: { soil: ['clay', 6.5, null] },
  };
  const request = JSON.stringify({ bed, updateMask: 'displayName,watering.interval' });
  const reply = await json('call', 'UpdateBed', request);
  assert.deepEqual(received.update_mask.paths, ['display_name', 'watering.interval']);
  assert.deepEqual(received.bed.plants, bed.plants);
  assert.deepEqual(reply, { ...bed, updateTime: '1970-01-02T00:00:00Z' });
});

test('an operation shows the types in its Any fields', async () => {
  assert.deepEqual(await json('call', 'garden.v1.Garden/DigBed', 'name=beds/north'), {
    metadata: { '@type': `${PREFIX}garden.progress.Progress`, percent: 100 },
    done: true,
    response: { '@type': `${PREFIX}garden.v1.Bed`, name: 'beds/north' },
  });
});

test('a stream goes on after an Any of unknown type', async () => {
  const { stdout, stderr } = await rpcctl('call', 'garden.v1.Garden/WatchOperation', '"dig/1"');
  const [first, second, last] = stdout.split('\n', 3).map((line) => JSON.parse(line));
  assert.equal(first.metadata.step, 'digging');
  assert.equal(second.metadata['@value'], 'aGk=');
  assert.deepEqual(last, { name: 'dig/1', done: true });
  assert.match(stderr, /warning: .*garden.Unknown/);
});

test('a string with U+0000 is sent and shown', async () => {
  assert.equal(await json('call', 'Label', '"a=\\u0000b"'), 'a=\0b');
  assert.equal(received.value, 'a=\0b');
});

const failed = await run([]);
server.forceShutdown();
process.exit(failed ? 1 : 0);
