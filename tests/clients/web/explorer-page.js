// What people do on the explorer, the page at /rpc; and servers to point it at.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { browser, check } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

/** The folder of the programs. */
export const PROGRAMS = process.env.PROGRAMS ?? "";

/**
 * Start a program, and wait until it has printed its address.
 * @param {string} program @param {string[]} args @param {RegExp} [pattern] of the address
 */
export async function serve(program, args, pattern = /http:\/\/127\.0\.0\.1:[1-9]\d*(?=\D)/) {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] }), ended = once(child, "close");
  let output = "";
  child.stderr.on("data", (bytes) => process.stderr.write(bytes)); // keep its log in the suite's output
  /** @type {string} */
  const address = await new Promise((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (bytes) => {
        const found = pattern.exec(output += bytes);
        if (found) resolve(found[0]);
      });
    }
    ended.then(() => reject(new Error(`${program} has ended: ${output}`)), reject);
  });
  return { address, stop: () => (child.kill(), ended) };
}

export class Explorer {
  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    /** Errors in the page's scripts, and violations of its content security policy. @type {string[]} */
    this.errors = [];
    page.setDefaultTimeout(45000);
    page.on("pageerror", (error) => this.errors.push(String(error)));
    page.on("console", (line) => /Content Security Policy/.test(line.text()) && this.errors.push(line.text()));
  }

  /** Open the page in a browser of its own. @param {string} url @param {import("playwright-core").BrowserContextOptions} [options] */
  static async open(url, options = {}) {
    const explorer = new Explorer(await (await browser.newContext({ viewport: { width: 1280, height: 844 }, reducedMotion: "reduce", ...options })).newPage());
    await explorer.visit(url);
    return explorer;
  }

  /** Load an address, or load the page again. @param {string} [url] */
  async visit(url) {
    await (url ? this.page.goto(url) : this.page.reload());
    await this.page.locator("#name").waitFor();
  }

  async close() {
    await this.page.context().close();
    assert.deepEqual(this.errors, []);
  }

  /** @param {string} method "Put", or "Kv/Put" */
  async choose(method) {
    await this.page.locator(`nav a[href$="${method.includes("/") ? "." : "/"}${method}"]`).click();
  }

  /** The control of a field, by its path: "card.number", "then[0].put.key". @param {string} path */
  field(path) {
    return this.page.locator(`#editor [aria-label="${path}"]`);
  }

  /** @param {Record<string, string>} fields by their paths */
  async fillIn(fields) {
    for (const [path, text] of Object.entries(fields)) await this.field(path).fill(text);
  }

  /** Replace the request. @param {string} text */
  async fillJson(text) {
    await this.page.locator("#modes [value=json]").click();
    await this.page.locator("#editor textarea").fill(text);
  }

  /** @param {string} key @param {string} value */
  async addMetadata(key, value) {
    await this.page.locator("#options").evaluate((details) => details.setAttribute("open", ""));
    await this.page.locator("#add-metadata").click();
    await this.page.locator("#metadata input").nth(-2).fill(key);
    await this.page.locator("#metadata input").last().fill(value);
  }

  /** Press Call, Start or Send. When this returns, the page no longer shows the call before. */
  send() {
    return this.page.locator("#call").click();
  }

  /** End the client's side of a stream. */
  end() {
    return this.page.locator("#end").click();
  }

  cancel() {
    return this.page.locator("#cancel").click();
  }

  /** Wait until the call has ended, and return its code. */
  status() {
    return this.page.locator("#status.code:not(.running)").innerText();
  }

  /** Make a unary call that succeeds, and return its reply. @param {string} method @param {Record<string, string>} [fields] */
  async call(method, fields = {}) {
    await this.choose(method);
    await this.fillIn(fields);
    await this.send();
    assert.equal(await this.status(), "OK", await this.page.locator("#output").innerText());
    return (await this.replies(1))[0];
  }

  /** Wait for n replies, and return all as the page shows them. Hidden values are "hidden". @param {number} n @returns {Promise<any[]>} */
  async replies(n) {
    const shown = this.page.locator("#messages .received pre");
    await shown.nth(n - 1).waitFor();
    return shown.evaluateAll((all) => all.map((pre) => JSON.parse([...pre.childNodes].map((node) =>
      node.nodeName === "BUTTON" ? '"hidden"' : node instanceof Element && node.matches(".decoded") ? "" : node.textContent).join(""))));
  }

  /** The same call for another program. @param {"rpcctl" | "curl" | "c"} writer */
  async code(writer) {
    await this.page.locator(`#writers [value=${writer}]`).click();
    return await this.page.locator("#code").textContent() ?? "";
  }

  /** axe finds nothing, on a phone in the dark and on a desktop. @param {string} name */
  checkAccess(name) {
    return check(this.page, name);
  }
}
