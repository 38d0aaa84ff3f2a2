// @ts-check
// Google's client for Secret Manager in REST mode, against tests/support/routes. See run.sh.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { SecretManagerServiceClient, protos } from '@google-cloud/secret-manager';
import { OAuth2Client } from 'google-auth-library';
import gax from 'google-gax';
import { check, run } from '../../node/lib/suite.js';

// With `auth`, the client doesn't look for credentials, so it asks no metadata server. A token
// without an expiry date and a refresh token is never renewed.
const auth = new OAuth2Client({ credentials: { access_token: 'dummy' } });
/** The headers of the latest response, which say what the handler got. */
let headers = new Headers();
auth.transporter.interceptors.response.add({
  resolved: async (response) => {
    headers = response.headers;
    return response;
  },
});

/** Start a server, and return a client's options for it. @param {string} set @returns {Promise<any>} */
async function serve(set) {
  const server = spawn('routes-server', [set], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => server.kill());
  const { value: line } = await createInterface(server.stdout)[Symbol.asyncIterator]().next();
  // Without an endpoint, the client would call Google.
  const port = Number(/^http:\/\/127\.0\.0\.1:(\d+)$/.exec(line)?.[1]);
  assert(port > 0, `routes-server: ${line}`);
  return { auth, fallback: true, protocol: 'http', servicePath: '127.0.0.1', port };
}

const ticker = await serve('ticker.binpb');
/** @type {any} */
const client = new SecretManagerServiceClient(await serve('secrets.binpb'));
/** @type {any} */
const types = protos.google.cloud.secretmanager.v1;

/** @param {string} title @param {() => Promise<void>} body */
const own = (title, body) => check('rest', 'secret-manager', title, body);
/** @param {any} type @param {object} value */
const encode = (type, value) => Buffer.from(type.encode(type.fromObject(value)).finish());
/** @param {Record<string, string>} sent */
const sending = (sent) => ({ retry: null, autoPaginate: false, otherArgs: { headers: sent } });

const parent = 'projects/p/locations/eu';
const name = `${parent}/secrets/a é+b`;
const secret = { name, labels: { 'a b': 'ü' }, expireTime: { seconds: 1900000000, nanos: 5 } };
/** @type {[string, object][]} */
const CALLS = [
  ['CreateSecret', { parent, secretId: 'a&b=c', secret }],
  ['GetSecret', { name }],
  ['GetSecret', { name: 'projects/p/secrets/s' }],
  ['UpdateSecret', { secret, updateMask: { paths: ['expire_time', 'labels'] } }],
  ['ListSecrets', { parent, pageSize: 7, filter: 'labels.a="1 + 1"' }],
  ['AddSecretVersion', { parent: name, payload: { data: Buffer.from([0, 255]), dataCrc32c: 5 } }],
  ['AccessSecretVersion', { name: `${name}/versions/latest` }],
  ['DeleteSecret', { name, etag: '"7"' }],
];
for (const [method, request] of CALLS) {
  own(`the handler of ${method} gets the whole request`, async () => {
    await client[method[0].toLowerCase() + method.slice(1)](request, sending({}));
    const seen = Buffer.from(headers.get('x-seen-bin') ?? '', 'base64');
    const type = types[`${method}Request`];
    assert.equal(headers.get('x-method'), `/google.cloud.secretmanager.v1.SecretManagerService/${method}`);
    assert.deepEqual(type.decode(seen), type.decode(encode(type, request)));
  });
}

own('a reply arrives whole', async () => {
  const sent = encode(types.SecretVersion, { name, state: 'DISABLED', createTime: { seconds: 9 } });
  const options = sending({ 'x-reply-bin': sent.toString('base64') });
  const [reply] = await client.getSecretVersion({ name: `${name}/versions/1` }, options);
  assert.deepEqual([reply.name, reply.state, reply.createTime.seconds], [name, 'DISABLED', '9']);
});

own('each error arrives with its status and reason', async () => {
  for (let code = 1; code <= 16; code++) {
    await assert.rejects(client.getSecret({ name }, sending({ 'x-fail': String(code) })), {
      code,
      message: 'as asked',
      reason: 'AS_ASKED',
      domain: 'test.example',
    });
  }
});

/** Return the names in a stream. @param {Record<string, string[]>} more headers */
async function watch(more) {
  const { root } = gax.protobuf.parse(readFileSync(new URL('ticker.proto', import.meta.url), 'utf8'));
  /** @type {any} */
  const stub = await new gax.fallback.GrpcClient(ticker).createStub(root.lookupService('Ticker'), ticker);
  const reply = encode(root.lookupType('Tick'), { name: 'tock' }).toString('base64');
  const stream = stub.watch({ name: 'tick' }, { 'x-reply-bin': [reply], 'x-count': ['2'], ...more });
  /** @type {string[]} */
  const names = [];
  await new Promise((resolve, reject) => {
    stream.on('data', (/** @type {{name: string}} */ tick) => names.push(tick.name));
    stream.on('end', resolve).on('error', reject);
  });
  return names;
}

own('a stream arrives whole', async () => assert.deepEqual(await watch({}), ['tock', 'tock']));
own('a stream that fails midway is an error', () =>
  assert.rejects(watch({ 'x-fail': ['10'] }), /Premature close|aborted/),
);

process.exit((await run([])) ? 1 : 0);
