// @ts-check
// Node's clients in tests/interop/operation, whose peers.py says how a client behaves.
//   node operation.js fetch|grpc-js|connect LANE...
// `fetch` needs no package.
import dns from "node:dns";
import { readFileSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";

/** @typedef {(path: string, request: Buffer, timeoutMs: number) => Promise<Uint8Array>} Call */

const { HOSTS = "", PORT, CA, CONFIG, SESSION_MB, SCHEMA = "" } = process.env;
const hosts = HOSTS.split(",");
const origin = `${CA ? "https" : "http"}://localhost:${PORT}`;

// Give the name all the servers' addresses, as a DNS record would.
/** @type {(name: string, options: dns.LookupOptions, done: Function) => void} */
const lookup = (_name, options, done) => {
  const all = hosts.map((address) => ({ address, family: 4 }));
  setImmediate(() => (options.all ? done(null, all) : done(null, hosts[0], 4)));
};
Object.assign(dns, { lookup });

// `fetch` is the table's HTTP/1.1 client. With TLS it would choose HTTP/2, and lose calls at any server's GOAWAY.
if (process.argv[2] === "fetch") {
  const { connect } = tls;
  Object.assign(tls, {
    connect: (/** @type {tls.ConnectionOptions} */ options) => connect({ ...options, ALPNProtocols: ["http/1.1"] }),
  });
}

/** @type {Record<string, () => Promise<Call>>} */
const clients = {
  fetch: async () => async (path, body, timeoutMs) => {
    const response = await fetch(origin + path, {
      method: "POST",
      body: new Uint8Array(body),
      headers: { "content-type": "application/proto" },
      signal: AbortSignal.timeout(timeoutMs),
    });
    const reply = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw Object.assign(new Error(reply.toString()), { code: response.status });
    return reply;
  },

  "grpc-js": async () => {
    const grpc = await import("@grpc/grpc-js");
    const client = new grpc.Client(
      `ipv4:${hosts.map((host) => `${host}:${PORT}`).join(",")}`,
      CA ? grpc.credentials.createSsl(readFileSync(CA)) : grpc.credentials.createInsecure(),
      {
        "grpc.default_authority": "localhost",
        ...(CA && { "grpc.ssl_target_name_override": "localhost" }),
        ...(CONFIG && { "grpc.service_config": CONFIG }),
      },
    );
    const same = (/** @type {Buffer} */ bytes) => bytes;
    return (path, request, timeoutMs) =>
      new Promise((resolve, reject) => {
        client.makeUnaryRequest(path, same, same, request, { deadline: Date.now() + timeoutMs }, (error, reply) =>
          reply ? resolve(reply) : reject(error),
        );
      });
  },

  // It speaks gRPC here, so that the control can serve it.
  connect: async () => {
    const { createFileRegistry, fromBinary, toBinary } = await import("@bufbuild/protobuf");
    const { FileDescriptorSetSchema } = await import("@bufbuild/protobuf/wkt");
    const { createGrpcTransport } = await import("@connectrpc/connect-node");
    const types = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(SCHEMA)));
    const method = /** @type {any} */ (types.getService("work.Worker")).method.do;
    const nodeOptions = { lookup, ...(SESSION_MB && { maxSessionMemory: Number(SESSION_MB) }) };
    const transport = createGrpcTransport({ baseUrl: origin, nodeOptions });
    return async (_path, request, timeoutMs) => {
      const input = fromBinary(method.input, request);
      const { message } = await transport.unary(method, undefined, timeoutMs, undefined, input);
      return toBinary(method.output, message);
    };
  },
};

const [kind, ...lanes] = process.argv.slice(2);
const call = await clients[kind]();
let stops = false;
process.stdin.on("end", () => (stops = true)).resume();

/** @type {(lane: string, number: number) => Promise<void>} */
const runLane = async (lane, number) => {
  const [path, file, timeoutMs, pauseMs] = lane.split(",");
  const request = readFileSync(file);
  for (;;) {
    const result = await call(path, request, Number(timeoutMs)).then(
      (reply) => `0 ${reply.length === 3 ? String.fromCharCode(reply[2]) : "-"}`,
      (error) => `${error.name === "TimeoutError" ? 4 : error.code || 14} ${error.message} ${error.cause ?? ""}`,
    );
    writeSync(1, `${number} ${result.replaceAll("\n", " ")}\n`);
    await sleep(Number(pauseMs));
    if (stops) return;
  }
};
await Promise.all(lanes.map(runLane));
process.exit(0);
