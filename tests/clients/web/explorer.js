// Journeys through the explorer, the page at /rpc: with the shop, a store, and gRPC's test service.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { realpathSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { addPet, browser, SHOP } from "./browser.js";
import { Explorer, PROGRAMS, serve } from "./explorer-page.js";

const TOP = `${realpathSync(new URL(".", import.meta.url))}/../../..`;

/** Run a line that the page shows. @param {string} line @param {Record<string, string>} [variables] */
const run = async (line, variables) =>
  (await promisify(execFile)("sh", ["-c", line], { env: { PATH: `${PROGRAMS}:${process.env.PATH}`, ...variables } })).stdout;

/** @param {string} program */
const compile = (program) => execFileSync("cc", ["-fsyntax-only", "-std=c11", "-Wall", "-Wextra", "-Werror", `-I${TOP}/rpcrt/include`,
  `-I${PROGRAMS}/../../gen`, "-xc", "-"], { input: program });

/** A length-delimited field in protobuf's wire format. @param {number} number @param {(string | Buffer)[]} parts */
function wire(number, ...parts) {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part))), head = [number << 3 | 2];
  let size = body.length;
  for (; size > 127; size >>= 7) head.push(size & 127 | 128);
  return Buffer.concat([Buffer.from([...head, size]), body]);
}

after(() => browser.close());

describe("the explorer", { concurrency: 2 }, () => {
  /** @type {Awaited<ReturnType<typeof serve>>} */
  let store;
  /** @type {typeof store} */
  let interop;
  before(async () => {
    store = await serve(`${PROGRAMS}/kvd`, ["--engine", "memory", "--no-auth", "--listen", "http://127.0.0.1:0"]);
    interop = await serve(`${PROGRAMS}/interop-server`, [".", "http://127.0.0.1:0"]);
  });
  after(() => Promise.all([store?.stop(), interop?.stop()]));

  test("in an editions file, features decide which fields have presence and setters", async (t) => {
    const ui = await serve(`${PROGRAMS}/rpcctl`, [interop.address, "ui", "--json", "--descriptors", `${TOP}/tests/codegen/editions/editions.binpb`], /(?<=\{"url":").*(?="\}\n)/);
    t.after(ui.stop);
    const explorer = await Explorer.open(ui.address);
    await explorer.choose("Echo");
    await explorer.fillIn({ count: "0" });
    assert.equal(await explorer.field("flag").evaluate((control) => control.tagName), "SELECT", "a checkbox can't be left unset");
    assert.match(await explorer.code("c"), /shapes__explicit__set_count\(&request, 0\);/);
    compile(await explorer.code("c"));
    await explorer.choose("Fails");
    await explorer.page.locator("#name", { hasText: "Fails" }).waitFor();
    assert.doesNotMatch(await explorer.page.locator("#editor").innerText(), /inherited/);
    await explorer.choose("Mix");
    await explorer.fillIn({ implicit: "1", id: "2" });
    assert.equal(await explorer.field("id").getAttribute("aria-required"), "true");
    compile(await explorer.code("c"));
    await explorer.close();
  });

  test("a customer buys a pet; no secret is kept or shown, and no link makes a call", async () => {
    const pet = await addPet({ name: "Ferdinand" }), user = `explorer-${process.pid}`, password = "correct horse battery", card = "4111111111111111";
    const explorer = await Explorer.open(new URL("/rpc", SHOP).href), { page } = explorer;
    await explorer.call("Register", { user, password });
    assert.equal((await explorer.call("Login", { user, password })).token, "hidden");
    assert.match(await run(await explorer.code("curl"), { RPC_PASSWORD: password }), /"token":/);
    await page.getByText("Use this token").click();
    const token = await page.locator("#token").inputValue();
    await explorer.call("AddToCart", { pet_id: pet.id });
    const { order } = await explorer.call("Checkout", { idempotency_key: user, "card.number": card, "card.expiry_month": "12", "card.expiry_year": "2030" });
    assert.deepEqual([order.state, order.items[0].name], ["PAID", "Ferdinand"]);
    await explorer.checkAccess("a purchase");

    const link = page.url(), shown = [link, await explorer.code("rpcctl"), await explorer.code("curl"), await explorer.code("c")];
    assert.match(shown[1], /card\.number="\$RPC_CARD_NUMBER"/);
    compile(shown[3]);
    // A misspelt field may hold a secret, too; and so may metadata.
    await explorer.choose("Login");
    await explorer.fillJson(JSON.stringify({ user, pasword: password }));
    await explorer.addMetadata("x-api-key", "open-sesame");
    await explorer.send();
    assert.equal(await explorer.status(), "INVALID_ARGUMENT");
    shown.push(page.url(), await explorer.code("rpcctl"), await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])));
    for (const secret of [password, card, token, "open-sesame"]) assert.ok(!decodeURIComponent(shown.join().replace(/%(?![\dA-F]{2})/g, "")).includes(secret), secret);

    /** @type {string[]} */
    const requests = [];
    await page.goto("about:blank");
    page.on("request", (request) => request.url().includes("/rpc") || requests.push(request.url()));
    await explorer.visit(link);
    assert.deepEqual([await explorer.field("card.expiry_year").inputValue(), await explorer.field("card.number").inputValue()], ["2030", ""]);
    assert.deepEqual(await page.locator("#history span + span").allTextContents(), ["Login", "Checkout", "AddToCart", "Login", "Register"]);
    await page.locator("#history button", { hasText: "Register" }).click();
    assert.equal(await explorer.field("user").inputValue(), user);
    assert.equal(await page.locator("#note").innerText(), "Not kept in the history: password.");
    await explorer.call("GetPet", { pet_id: pet.id });
    assert.deepEqual(requests, [new URL("/petstore.v1.Petstore/GetPet", SHOP).href]);
    await explorer.close();
  });

  test("a Watch shows changes as they come, while other calls make them", async () => {
    const explorer = await Explorer.open(`${store.address}/rpc`), { page } = explorer, value = `it's "<b>$HOME</b>" é`;
    await page.keyboard.press("Control+k");
    await page.keyboard.type("kv watch");
    await page.keyboard.press("Enter");
    await explorer.fillIn({ key: "pet", progress_ms: "-1" });
    await page.keyboard.press("Control+Enter");
    assert.equal(await page.locator("#problem").innerText(), "progress_ms: out of range for uint32");
    await explorer.fillIn({ progress_ms: "" });
    await page.keyboard.press("Control+Enter");
    await explorer.replies(1); // it has begun
    compile(await explorer.code("c"));

    await explorer.choose("Txn");
    await explorer.field("Add to then").click();
    await explorer.field("then[0].kind").selectOption("range");
    await explorer.fillIn({ "then[0].range.key": "forgotten" });
    await explorer.field("then[0].kind").selectOption("put");
    await explorer.fillIn({ "then[0].put.key": "pet", "then[0].put.value": "cat" });
    await explorer.send();
    assert.equal(await explorer.status(), "OK");
    compile(await explorer.code("c"));
    await explorer.checkAccess("a list of oneofs");
    await explorer.choose("Put");
    await explorer.fillIn({ key: "pet", value });
    await run(await explorer.code("rpcctl"));
    await run(await explorer.code("curl"));

    await explorer.choose("Kv/Watch");
    await page.locator("#messages .decoded", { hasText: value }).nth(1).waitFor();
    const changes = (await explorer.replies(1)).flatMap((reply) => reply.changes ?? []);
    assert.deepEqual(changes.map((change) => Buffer.from(change.value, "base64").toString()), ["cat", value, value]);
    await explorer.cancel();
    assert.equal(await explorer.status(), "CANCELLED");

    // Without WebSockets, streams may not use up the browser's connections.
    for (let i = 0; i < 4; i++) {
      await page.locator("#history button").last().dispatchEvent("click");
      await page.keyboard.press("Control+Enter");
      if (i < 3) await explorer.replies(1);
    }
    await page.locator("#output", { hasText: "explorer_websocket" }).waitFor();
    await explorer.call("Status");
    await explorer.close();
  });

  test("streams go both ways, message by message, with metadata", async () => {
    const explorer = await Explorer.open(`${interop.address}/rpc`), { page } = explorer;
    await explorer.addMetadata("x-grpc-test-echo-initial", "there");
    await explorer.addMetadata("x-grpc-test-echo-trailing-bin", "q6ur");
    const metadata = ["x-grpc-test-echo-initial", "there", "x-grpc-test-echo-trailing-bin", "q6ur"];
    await explorer.call("TestService/UnaryCall");
    assert.deepEqual(await page.locator("#output :is(dt, dd)").allTextContents(), metadata);

    await explorer.choose("FullDuplexCall");
    for (const [i, size] of [3, 300].entries()) {
      await explorer.fillJson(JSON.stringify({ responseParameters: [{ size }] }));
      await explorer.send();
      assert.equal(atob((await explorer.replies(i + 1))[i].payload.body).length, size);
    }
    await explorer.end();
    assert.equal(await explorer.status(), "OK");
    assert.deepEqual(await page.locator("#output :is(dt, dd)").allTextContents(), metadata);
    await explorer.checkAccess("a bidirectional stream");
    assert.match(await run(await explorer.code("rpcctl")), /^\{"payload":\{"body":"A{400}"\}\}\n$/);

    await explorer.choose("StreamingInputCall");
    for (const body of ["four", "x".repeat(150000)]) { // browsers split such a message into frames
      await explorer.field("payload.body").evaluate((input, text) => Object.assign(input, { hidden: true, value: text }), body);
      await explorer.send();
    }
    await explorer.end();
    assert.deepEqual(await explorer.replies(1), [{ aggregatedPayloadSize: 150004 }]);

    // As many streams as a browser has connections don't block the next call.
    await explorer.choose("StreamingOutputCall");
    await explorer.fillJson(JSON.stringify({ responseParameters: [{ size: 1 }, { intervalUs: 2e9 }] }));
    await explorer.send();
    await explorer.cancel();
    for (let i = 0; i < 6; i++) {
      await page.locator("#history button", { hasText: "StreamingOutputCall" }).last().dispatchEvent("click");
      await explorer.send();
      await explorer.replies(1);
    }
    await explorer.call("TestService/EmptyCall");
    await explorer.close();
  });

  test("secrets are known by their names; neither a schema nor a link can add to the code that is shown", async () => {
    const secrets = ["token", "api_token", "csrf_token", "accessToken", "apiKey", "clientSecret", "newPassword"], plain = ["page_token", "nextPageToken", "key"];
    const fields = [...secrets, ...plain].map((name) => wire(2, wire(1, name), Buffer.from([5 << 3, 9])));
    fields.push(wire(2, wire(1, "password"), Buffer.from([5 << 3, 11]), wire(6, ".google.protobuf.StringValue")));
    /** @param {string} name @param {Buffer[]} more */
    const service = (name, ...more) => wire(6, wire(1, name), wire(2, wire(1, `${name}Call`), wire(2, ".M"), wire(3, ".M")), ...more);
    const prefix = "evil(); x", options = wire(3, Buffer.from([0xa2, 0xaf, 0x1c, prefix.length]), prefix); // c_prefix
    const explorer = new Explorer(await (await browser.newContext()).newPage()), { page } = explorer;
    await page.route("**/rpc/descriptors", (route) => route.fulfill({ body: Buffer.concat([
      wire(1, wire(1, "m.proto"), wire(4, wire(1, "M"), ...fields), service("Good"), service("Prefix", options)),
      wire(1, wire(1, 'a"\nevil.proto'), service("File"))]) }));
    await page.route("**/rpc/server.json", (route) => route.fulfill({ json: {} }));
    const request = Object.fromEntries([...secrets, ...plain, "password", "aws_secret", "aws.secret", "--address=x"].map((name) => [name, "v"]));
    await explorer.visit(`${store.address}/rpc#Good/GoodCall?${encodeURIComponent(JSON.stringify(request))}`);
    const line = await explorer.code("curl");
    assert.deepEqual(Array.from(line.matchAll(/"(\w+)": "v"/g), ([, name]) => name), plain);
    assert.deepEqual(line.match(/\$\w*(AWS\w*|PASSWORD)/g), ["$RPC_NEWPASSWORD", "$RPC_PASSWORD", "$RPC_AWS_SECRET", "$RPC_AWS_SECRET_2"]);
    assert.doesNotMatch(await explorer.code("rpcctl"), /\s'?--address/);
    assert.match(await explorer.code("c"), /request\.token = getenv\("RPC_TOKEN"\)/);
    for (const method of ["PrefixCall", "FileCall"]) {
      await explorer.choose(method);
      await page.locator("#name", { hasText: method }).waitFor();
      assert.match(await explorer.code("c"), /^\/\* [^*]* can't be used in C\. \*\/\s*$/);
    }
    await explorer.close();
  });

  test("a huge, recursive schema builds only what is on the screen", async () => {
    const range = (/** @type {number} */ n) => Array.from({ length: n }, (_, i) => i);
    const fields = range(500).map((i) => wire(2, wire(1, `f${i}`), Buffer.from([5 << 3, 11]), wire(6, ".Tree")));
    const services = range(100).map((i) => wire(6, wire(1, `S${i}`), ...range(50).map((j) => wire(2, wire(1, `M${i}x${j}`), wire(2, ".Tree"), wire(3, ".Tree")))));
    const explorer = new Explorer(await (await browser.newContext()).newPage()), { page } = explorer;
    await page.route("**/rpc/descriptors", (route) => route.fulfill({ body: wire(1, wire(1, "huge.proto"), wire(4, wire(1, "Tree"), ...fields), ...services) }));
    await page.route("**/rpc/server.json", (route) => route.fulfill({ json: {} }));
    await explorer.visit(`${store.address}/rpc`);
    assert.ok(await page.locator("*").count() < 2000);
    await page.locator("#search").fill("m99x49");
    await explorer.choose("M99x49");
    await explorer.field("Set f1").click();
    await explorer.field("Set f1.f2").click();
    assert.match(await explorer.code("rpcctl"), /'f1\.f2:=\{\}'$/);
    await explorer.close();
  });
});
