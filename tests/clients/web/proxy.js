// The shop behind nginx, as rpcrt/docs/proxies.md has it.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { chromium } from "playwright-core";
import { choose, headline, openCart, register, SHOP } from "./browser.js";

const nginx = ["/usr/sbin/nginx", "/usr/bin/nginx"].find((program) => !spawnSync(program, ["-v"]).error);

/** A port that was free a moment ago: nginx takes no port 0. @returns {Promise<number>} */
const freePort = () => new Promise((resolve) => {
  const server = createServer().listen(0, "127.0.0.1", () => {
    const address = server.address();
    server.close(() => resolve(typeof address === "object" && address ? address.port : 0));
  });
});

/** Start nginx by the example; returns its port. @param {string} dir */
async function start(dir) {
  const example = /```nginx\n(.*?)```/s.exec(await readFile(new URL("../docs/proxies.md", import.meta.url), "utf8"))?.[1] ?? "";
  spawnSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=shop.example", "-addext", "basicConstraints=CA:FALSE", "-keyout", `${dir}/key`, "-out", `${dir}/pem`]);
  for (;;) {
    const port = await freePort(), places = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join(" ");
    const server = example.replace("443", `127.0.0.1:${port}`).replace(/\/etc\S+\.(key|pem)/g, `${dir}/$1`).replace(/http:\/\/127\.0\.0\.1:\d+/, new URL(SHOP).origin);
    await writeFile(`${dir}/conf`, `daemon off; master_process off; pid run; events {} http { access_log off; ${places} ${server} }`);
    const process = spawn(nginx ?? "", ["-e", "stderr", "-p", dir, "-c", "conf"], { stdio: ["ignore", "inherit", "pipe"] });
    let errors = "";
    process.stderr.on("data", (text) => (errors += text));
    while (process.exitCode === null) {
      if (await readFile(`${dir}/run`, "utf8").catch(() => "")) return { port, process };
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    assert.match(errors, /Address already in use/);
  }
}

test("behind nginx, by https and under a path, a shop that knows the address sells, and another one says what to add", { skip: !nginx && "no nginx: install nginx-light" }, async () => {
  const dir = await mkdtemp(`${tmpdir()}/nginx-`), { port, process: proxy } = await start(dir);
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "", args: ["--no-sandbox", `--host-resolver-rules=MAP *.example 127.0.0.1:${port}`] });
  try {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto("https://shop.example/pets/"); // journeys.sh names this one
    assert.equal(page.url(), "https://shop.example/pets/shop/");
    await choose(page, "Miso");
    await openCart(page);
    await register(page);
    await headline(page, "Miso is ready to go home.");
    await page.goto("https://other.example/pets/shop/");
    await page.getByText("--http-origin https://other.example").waitFor();
    const statuses = await page.evaluate(() => Promise.all([["main.js", "GET"], ["../petstore.v1.Petstore/ListPets", "POST"]]
      .map(async ([url, method]) => (await fetch(url, { method, headers: { "content-type": "application/json" }, ...(method === "POST" && { body: "{}" }) })).status)));
    assert.deepEqual(statuses, [200, 403]);
  } finally {
    await browser.close();
    proxy.kill();
    await rm(dir, { recursive: true });
  }
});

test("a host alone leads to the shop, whose drawings are packed", async () => {
  assert.equal((await fetch(new URL("/", SHOP))).url, SHOP);
  const drawing = await fetch(new URL("pictures/cat-miso", SHOP)), size = Number(drawing.headers.get("content-length"));
  assert.equal(drawing.headers.get("content-encoding"), "gzip");
  assert.ok(size < (await drawing.text()).length / 2, `${size} bytes`);
});
