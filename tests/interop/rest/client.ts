// Call each method of the example document service through nginx's cache.
// tests/rpcrt/http/routes/cached.py generates api.ts, and passes nginx's URL.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import * as api from "./api.js";

const NAME = "plan.txt";
const PROTOBUF = "application/x-protobuf";
// Make replies large enough for gzip, so that they vary in two ways.
const NOTE = "Feed the cat. ".repeat(100);
// Below `kept`, nginx keeps a reply for a day. Below `checked`, it revalidates after a second.
const kept = `${process.argv[2]}/kept`;
const checked = `${process.argv[2]}/checked`;

type Reply = { status: number; headers: Headers };
/** The statuses that the OpenAPI document lists by number, which leaves out "default". */
type Listed<R> = R extends { status: infer S } ? (number extends S ? never : S) : never;

/** Check a reply's status. This compiles only if the document lists that status. */
function expectListed<R extends Reply, S extends Listed<R> & number>(reply: R, status: S) {
  assert.equal(reply.status, status, JSON.stringify(reply));
  return reply as R & Extract<R, { status: S }>;
}

function header(reply: Reply, name: string): string {
  const value = reply.headers.get(name);
  assert.ok(value !== null, `no header ${name}`);
  return value;
}

/** Get the document as JSON, and check what the cache did. Returns the ETag. */
async function expectJson(baseUrl: string, cache: string): Promise<string> {
  const reply = expectListed(await api.documentsGet(NAME, { baseUrl }), 200);
  assert.equal(header(reply, "content-type"), "application/json");
  assert.equal(reply.data.labels?.note, NOTE);
  assert.equal(header(reply, "x-cache"), cache);
  return header(reply, "etag");
}

/** Get the document as protobuf, which the generated client can't read. */
async function getProtobuf(baseUrl: string): Promise<Reply> {
  const reply = await fetch(`${baseUrl}/v1/docs/${NAME}`, { headers: { accept: PROTOBUF } });
  assert.equal(header(reply, "content-type"), PROTOBUF);
  assert.ok((await reply.text()).startsWith(`\n\x08${NAME}`));
  return reply;
}

/** Repeat a request until nginx's copy has expired, and check what the cache did then. */
async function expectAfterExpiry<R extends Reply>(ask: () => Promise<R>, cache: string): Promise<R> {
  let reply = await ask();
  while (header(reply, "x-cache") === "HIT") {
    await sleep(100);
    reply = await ask();
  }
  assert.equal(header(reply, "x-cache"), cache);
  return reply;
}

async function create(): Promise<void> {
  const document = { name: NAME, owner: { name: "Ada" }, labels: { env: "test", note: NOTE } };
  const created = expectListed(await api.documentsCreate(document), 201);
  assert.deepEqual(created.data, document);
  assert.equal(header(created, "location"), `/v1/docs/${NAME}`);
  const rejected = expectListed(await api.documentsCreate({ name: "No Name" }), 400);
  assert.equal(rejected.data.error.status, "INVALID_ARGUMENT");
}

async function keepFormatsApart(): Promise<void> {
  for (const cache of ["MISS", "HIT"]) {
    const etag = await expectJson(kept, cache);
    const binary = await getProtobuf(kept);
    assert.equal(header(binary, "x-cache"), cache);
    assert.notEqual(header(binary, "etag"), etag);
  }
}

async function revalidate(): Promise<void> {
  await expectJson(checked, "MISS");
  await getProtobuf(checked);
  const json = await expectAfterExpiry(() => api.documentsGet(NAME), "REVALIDATED");
  assert.equal(expectListed(json, 200).data.name, NAME);
  await expectAfterExpiry(() => getProtobuf(checked), "REVALIDATED");
}

async function update(): Promise<void> {
  const headers = { "if-match": await expectJson(kept, "HIT") };
  const change = { draft: true, owner: { email: "ada@example.com" } };
  expectListed(await api.documentsUpdate(NAME, change, {}, { headers }), 200);
  assert.equal((await api.documentsUpdate(NAME, change, {}, { headers })).status, 412);
  // oazapfts types the body by the first media type, whose schema has no null.
  const patch = { owner: {}, labels: { env: null as never } };
  const merging = { headers: { "content-type": "application/merge-patch+json" } };
  expectListed(await api.documentsUpdate(NAME, patch, {}, merging), 200);
  expectListed(await api.documentsUpdate(NAME, {}, { updateMask: "draft" }), 200);
  const changed = await expectAfterExpiry(() => api.documentsGet(NAME), "EXPIRED");
  assert.deepEqual(expectListed(changed, 200).data, {
    name: NAME,
    owner: { name: "Ada", email: "ada@example.com" },
    labels: { note: NOTE },
  });
}

async function transfer(): Promise<void> {
  const text = NOTE.repeat(100); // several messages in each direction
  const uploaded = expectListed(await api.documentsUpload(NAME, new Blob([text], { type: "text/plain" })), 200);
  assert.equal(uploaded.data.size, String(text.length));
  for (const cache of ["MISS", "HIT"]) {
    const file = expectListed(await api.documentsDownload(NAME, { baseUrl: kept }), 200);
    assert.equal(file.data, text); // oazapfts reads a file as text
    assert.deepEqual(
      ["x-cache", "content-type", "content-length"].map((name) => header(file, name)),
      [cache, "text/plain", String(text.length)],
    );
  }
  const part = await api.documentsDownload(NAME, { baseUrl: kept, headers: { range: "bytes=9-11" } });
  assert.deepEqual([part.status, part.data], [206, "cat"]);
}

async function remove(): Promise<void> {
  expectListed(await api.documentsDelete(NAME), 204);
  assert.equal((await expectAfterExpiry(() => api.documentsGet(NAME), "EXPIRED")).status, 404);
}

api.defaults.baseUrl = checked;
for (const step of [create, keepFormatsApart, revalidate, update, transfer, remove]) {
  await step();
}
