// Journeys through the explorer, the page at /rpc: with the shop, a store, and gRPC's test service.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { addPet, browser, SHOP } from "./browser.js";
import { Explorer, PROGRAMS, serve } from "./explorer-page.js";

const TOP = `${realpathSync(new URL(".", import.meta.url))}/../../..`;

/** Run a line that the page shows. @param {string} line @param {Record<string, string>} [variables] */
const run = async (line, variables) =>
  (await promisify(execFile)("sh", ["-c", line], { env: { PATH: `${PROGRAMS}:${process.env.PATH}`, ...variables } })).stdout;

/** Types its input into sh on a pseudo-terminal, where curl and rpcctl print their arguments. */
const TERMINAL = `import os, pty, subprocess, sys
master, slave = pty.openpty()
shell = subprocess.Popen(["sh"], stdin=slave)
for line in [b"stty -echo", rb"""show() { printf '%s\\0' "$@"; }; alias curl=show rpcctl=show""", *sys.stdin.buffer.read().split(b"\\n"), b"exit"]:
    os.write(master, line + b"\\n")
shell.wait()`;

/** Paste a line into a terminal, and return the arguments of its command. @param {string} line @param {Record<string, string>} [variables] */
const paste = (line, variables) => execFileSync("/usr/bin/python3", ["-c", TERMINAL],
  { input: line, env: { PATH: process.env.PATH, ...variables }, encoding: "utf8", timeout: 45000 }).split("\0").slice(0, -1);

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

  /** Open the page with the methods of library.proto, which no server has. @param {import("node:test").TestContext} t @param {object} [server] */
  async function openLibrary(t, server = {}) {
    const dir = mkdtempSync(`${tmpdir()}/explorer-`);
    t.after(() => rmSync(dir, { recursive: true }));
    execFileSync("protoc", ["-Itests/clients/web", `-I${process.env.PROTO ?? "/usr/include"}`, "--include_imports", "--include_source_info", `-o${dir}/schema`, "library.proto"], { cwd: TOP });
    const explorer = new Explorer(await (await browser.newContext()).newPage());
    await explorer.page.route("**/rpc/descriptors", (route) => route.fulfill({ path: `${dir}/schema` }));
    await explorer.page.route("**/rpc/server.json", (route) => route.fulfill({ json: server }));
    await explorer.visit(`${store.address}/rpc`);
    return explorer;
  }

  test("nothing reads like a result before the call", async () => {
    const explorer = await Explorer.open(new URL("/rpc", SHOP).href);
    assert.equal(await explorer.page.locator("#output").innerText(), "Reply type: petstore.v1.RegisterReply");
    await explorer.close();
  });

  test("the link follows the request, and a reply never passes for that of another request", async () => {
    const explorer = await Explorer.open(new URL("/rpc", SHOP).href), { page } = explorer, title = page.locator("#response-title");
    const linked = () => page.evaluate(() => decodeURIComponent(location.hash.split("?")[1] ?? ""));
    await explorer.call("ListPets", { species: "dog" });
    await explorer.choose("GetPet");
    await page.goBack();
    await explorer.replies(1);
    assert.equal(await title.textContent(), "Response");
    await page.evaluate(() => location.assign(location.href.replace("dog", "cat")));
    await page.locator("#code", { hasText: "species=cat" }).waitFor();
    assert.equal(await page.locator("#facts").innerText(), "Not called yet");

    /** Fill in the species, and leave the field. @param {string} species */
    const enter = (species) => explorer.fillIn({ species }).then(() => explorer.field("species").blur());
    await explorer.call("ListPets");
    await enter("я".repeat(425));
    assert.equal(await linked(), JSON.stringify({ species: "я".repeat(425) }));
    assert.equal(await title.textContent(), "Response before the edit");
    await enter("я".repeat(2000));
    assert.equal(await linked(), "");
    assert.match(await page.locator("#note").innerText(), /too long for a link/);
    await enter("cat");
    assert.equal(await page.locator("#note").textContent(), "");
    await explorer.close();
  });

  test("an edit of the request marks the reply, even that of a secret, and nothing else does", async () => {
    const explorer = await Explorer.open(new URL("/rpc#petstore.v1.Petstore/Login", SHOP).href), { page } = explorer;
    const title = () => page.locator("#response-title").textContent();
    await explorer.fillIn({ user: "nobody", password: "wrong wrong" });
    await explorer.send();
    await explorer.fillIn({ password: "other other" });
    assert.equal(await title(), "Response before the edit");

    await explorer.choose("ListPets");
    await explorer.fillJson('{"page_size": 2, "species": "cat"}');
    await explorer.send();
    await explorer.status();
    await page.locator("#history button").first().click();
    assert.equal(await title(), "Response");
    await page.locator("#options summary").click();
    await page.locator("#deadline").fill("5s");
    assert.equal(await title(), "Response");
    await explorer.choose("ListPets");
    assert.match(page.url(), /cat/);
    await page.locator("#reset").click();
    assert.equal(await title(), "Response before the edit");
    await explorer.close();
  });

  test("the link gets no half-typed text, but follows a call and a button of the form", async () => {
    const explorer = await Explorer.open(`${store.address}/rpc#kv.v1.Kv/Txn`), { page } = explorer;
    const linked = () => page.evaluate(() => decodeURIComponent(location.hash.split("?")[1] ?? ""));
    await explorer.field("Add to then").click();
    assert.equal(await linked(), '{"then":[{}]}');
    await explorer.choose("Kv/Range");
    await explorer.field("key").pressSequentially("pet");
    assert.equal(await linked(), "");
    await page.keyboard.press("Control+Enter");
    assert.equal(await linked(), JSON.stringify({ key: btoa("pet") }));
    await explorer.close();
  });

  test("a link without a request empties the form, and a damaged link stays in the address", async () => {
    const explorer = await Explorer.open(new URL("/rpc", SHOP).href), { page } = explorer;
    for (const query of ["", "?%7B%22species"]) {
      const hash = `#petstore.v1.Petstore/ListPets${query}`;
      await explorer.call("ListPets", { species: "dog" });
      await page.evaluate((to) => new Promise((resolve) => {
        addEventListener("hashchange", () => resolve(null));
        location.hash = to;
      }), hash);
      assert.deepEqual([await explorer.field("species").inputValue(), await page.locator("#facts").innerText(), await page.evaluate(() => location.hash)], ["", "Not called yet", hash]);
    }
    assert.equal(await page.locator("#note").innerText(), "The request in this link is damaged.");
    await explorer.close();
  });

  test("a challenge to authenticate is no secret", async () => {
    const explorer = await Explorer.open(new URL("/rpc#petstore.v1.Petstore/GetCart", SHOP).href);
    await explorer.send();
    await explorer.status();
    assert.match(await explorer.page.locator("#output").innerText(), /www-authenticate\s+Bearer/);
    await explorer.close();
  });

  test("whole comments and nested reply types can be read with the keyboard", async (t) => {
    const explorer = await openLibrary(t), { page } = explorer, editor = page.locator("#editor"), type = page.locator("#reply-type");
    assert.match(await editor.innerText(), /Required\. The shelf[^]*shelves\/\{shelf\}/);
    assert.doesNotMatch(await editor.innerText(), /last sentence/);
    await explorer.field("request_id").focus();
    await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    assert.match(await editor.innerText(), /last sentence/);
    await explorer.field("book.state").selectOption("LENT");
    assert.match(await editor.innerText(), /A reader has it/);

    for (const name of ["Reply type", "Values of State", "Fields of Book", "Fields of Book"]) {
      await type.locator("details:not([open]) > summary", { hasText: name }).last().press("Enter");
      await type.locator("details[open]:not(:has(ol))").waitFor({ state: "detached" });
    }
    assert.match(await type.innerText(), /LENT\s+A reader has it/);
    assert.equal(await type.getByText("sequel", { exact: true }).count(), 3);
    await explorer.checkAccess("nested types");
    await explorer.send();
    await explorer.status();
    await type.locator("summary").press("Enter");
    await type.getByText("Output only. Where the book is.").waitFor();
    await explorer.close();
  });

  test("the form marks mistakes, converts masks, reads files, and shows defaults and a template", async (t) => {
    const explorer = await openLibrary(t), { page } = explorer;
    await explorer.fillIn({ "book.due_time": "2030-02-30T00:00:00Z", update_mask: "due_time, state", "book.number": "-9223372036854775808" });
    await explorer.send();
    assert.equal(await explorer.field("book.due_time").getAttribute("aria-invalid"), "true");
    assert.equal(await explorer.field("book.number").getAttribute("placeholder"), "42");
    await explorer.fillIn({ "book.due_time": "2030-02-28T00:00:00.5+01:00" });
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), explorer.field("File for book.cover").click()]);
    await chooser.setFiles({ name: "cover", mimeType: "image/png", buffer: Buffer.from([0, 255, 10]) });
    await page.locator("#code", { hasText: "AP8K" }).waitFor();
    assert.match(await explorer.code("rpcctl"), /update_mask=dueTime,state/);
    assert.match(await explorer.code("c"), /number = INT64_MIN;/);
    await explorer.fillJson("{}");
    await page.getByText("Replace with a template").click();
    const keys = Object.keys(JSON.parse(await page.locator("#editor textarea").inputValue()));
    assert.deepEqual([keys.includes("book"), keys.includes("update_mask")], [true, false]);

    await explorer.choose("AddBooks");
    await explorer.fillJson('{"sequel": {"titel": "x"}}');
    await explorer.send();
    assert.equal(await page.locator("#problem").innerText(), "Not sent: library.v1.Book has no field sequel.titel.");
    assert.equal(await page.locator("#facts").innerText(), "Not called yet");
    await page.getByText("Replace with a template").click();
    assert.deepEqual(JSON.parse(await page.locator("#editor textarea").inputValue()),
      { title: "", state: "STATE_UNSPECIFIED", due_time: "1970-01-01T00:00:00Z", cover: "", number: 0, sequel: {}, password: "" });
    await explorer.close();
  });

  test("pasted into a terminal, a line has the link's text as it was, or names what is missing", async (t) => {
    const explorer = await openLibrary(t, { tls: "mutual", reflection: false });
    const files = { CA_FILE: "ca", CERT_FILE: "cert", KEY_FILE: "key", DESCRIPTORS_FILE: "set" };
    /** @param {string} method @param {unknown} request */
    const follow = async (method, request) => {
      await explorer.page.goto("about:blank");
      await explorer.visit(`${store.address}/rpc#library.v1.Library/${method}?${encodeURIComponent(JSON.stringify(request))}`);
      const shown = [await explorer.code("rpcctl"), await explorer.code("curl"), await explorer.code("c")];
      assert.doesNotMatch(shown.join("").replaceAll("\n", ""), /[\p{C}\p{Zl}\p{Zp}]/u);
      return shown;
    };
    // A terminal erases at DEL and Ctrl+U, and cuts long lines.
    const odd = "\x7f\x7f\x15\x9b\u202e\u2028\u{e0041}'\\ $(echo no) !!", request = { parent: `${"é'".repeat(1500)}`, request_id: odd };
    const [rpcctl, curl] = await follow("UpdateBook", request), items = paste(rpcctl, files).slice(-2);
    assert.deepEqual([items[0], JSON.parse(items[1].replace("request_id:=", ""))], [`parent=${request.parent}`, odd]);
    assert.deepEqual(JSON.parse(paste(curl, files).at(-2) ?? ""), request);
    const [withKey] = await follow("UpdateBook", { book: { "a\x7f=b": "v" } });
    assert.deepEqual(JSON.parse(paste(withKey, { ...files, RPC_BOOK_A__B: "v" }).at(-1)?.replace("book:=", "") ?? ""), { "a\x7f=b": "v" });

    await assert.rejects(run(rpcctl), { stderr: /CA_FILE: parameter/ });
    assert.match((await follow("FindBook", -5))[0], /^printf '%s\\n' -5 \|[^]* @-$/, "as an argument, -5 would be a flag");
    const [piped] = await follow("AddBooks", { sequel: { password: "v" }, unknown: 1 });
    await assert.rejects(run(`rpcctl() { echo called; }; ${piped}`, files), { stdout: "", stderr: /RPC_SEQUEL_PASSWORD: parameter/ });
    await explorer.close();
  });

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
    for (const value of ["red", "blue"]) await explorer.addMetadata("tag", value);
    assert.match(await explorer.code("c"), /set_metadata_text\(call, "tag", "red"\).*add_metadata\(call, "tag", "blue"/s);
    compile(await explorer.code("c"));
    await explorer.close();
  });

  test("curl uses the first route that the request fits, and the pasted line works", async () => {
    const pet = await addPet({ name: "Routy" }), explorer = await Explorer.open(new URL("/rpc", SHOP).href);
    /** @param {string} method @param {object} request */
    const lineFor = async (method, request) => {
      await explorer.choose(method);
      await explorer.fillJson(JSON.stringify(request));
      return explorer.code("curl");
    };
    assert.equal(JSON.parse(await run(await lineFor("GetPet", { petId: pet.id }))).name, "Routy");
    assert.match(await lineFor("GetPet", { petId: ".." }), /Petstore\/GetPet/);
    const list = await lineFor("ListPets", { text: "Routy", sort: "NAME" });
    assert.match(list, /\/v1\/pets\?text=Routy&sort=NAME/);
    assert.equal(JSON.parse(await run(list)).pets[0].id, pet.id);
    assert.deepEqual(paste(await lineFor("UpdatePet", { petId: "a/b", name: "é" })),
      ["-X", "PATCH", "-H", "content-type: application/json", "-d", '{"name": "é"}', new URL("/v1/pets/a%2Fb", SHOP).href]);
    await explorer.close();
  });

  test("a customer buys a pet; no secret is kept or shown, and no link makes a call", async () => {
    const pet = await addPet({ name: "Ferdinand" }), user = `explorer-${process.pid}`, password = "correct horse battery", card = "4111111111111111";
    const explorer = await Explorer.open(new URL("/rpc", SHOP).href), { page } = explorer;
    await explorer.call("Register", { user, password });
    assert.equal((await explorer.call("Login", { user, password })).token, "hidden");
    assert.match(await run(await explorer.code("curl"), { RPC_PASSWORD: password }), /"token":/);
    const odd = `a"b\\n'$x &\t\r\n\né\n`, login = await explorer.code("curl");
    assert.deepEqual(JSON.parse(paste(login, { RPC_PASSWORD: odd }).at(-2) ?? ""), { user, password: odd });
    await assert.rejects(run(`curl() { echo called; }; ${login}`), { stdout: "", stderr: /RPC_PASSWORD: parameter/ });
    await assert.rejects(run(await explorer.code("rpcctl")), { stderr: /RPC_PASSWORD: parameter/ });
    await page.getByText("Use this token").click();
    await page.getByText("Sent with every call").waitFor();
    await page.locator("#token").clear();
    await page.getByText("Use this token").click();
    const token = await page.locator("#token").inputValue();
    await explorer.call("AddToCart", { pet_id: pet.id });
    const { order } = await explorer.call("Checkout", { idempotency_key: user, "card.number": card, "card.expiry_month": "12", "card.expiry_year": "2030" });
    assert.deepEqual([order.state, order.items[0].name], ["PAID", "Ferdinand"]);
    await explorer.checkAccess("a purchase");
    for (const [writer, variable] of /** @type {const} */ ([["curl", "TOKEN"], ["c", "TOKEN"], ["rpcctl", "TOKEN_FILE"]])) {
      await explorer.code(writer);
      assert.match(await page.locator("#same").innerText(), new RegExp(`First set in the environment: ${variable} \\([^)]*\\), RPC_CARD_NUMBER \\(card.number\\)`));
    }

    const link = page.url(), shown = [link, await explorer.code("rpcctl"), await explorer.code("curl"), await explorer.code("c")];
    assert.match(shown[1], /card\.number="\$\{RPC_CARD_NUMBER:\?\}"/);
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
    assert.match(await explorer.code("rpcctl"), /--metadata 'x-grpc-test-echo-trailing-bin: q6ur'/);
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
    assert.deepEqual([...new Set(line.match(/RPC_\w*(AWS\w*|PASSWORD)/g))], ["RPC_NEWPASSWORD", "RPC_PASSWORD", "RPC_AWS_SECRET", "RPC_AWS_SECRET_2"]);
    assert.doesNotMatch(await explorer.code("rpcctl"), /\s'?--address/);
    assert.match(await explorer.code("c"), /request\.token = secret\("RPC_TOKEN"\)/);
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
