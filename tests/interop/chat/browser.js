// Follow a stream with Chromium's EventSource, for tests/rpcrt/http/routes/chat.py: browser.js URL PROMPT
// The page doesn't close its source after the last event, so the server has to stop it.
import assert from "node:assert/strict";
import { chromium } from "playwright-core";

const [url, prompt] = process.argv.slice(2);
assert.match(url, /^http:\/\/127\.0\.0\.1:\d+$/);
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
const page = await browser.newPage();
await page.exposeFunction("report", (text) => console.log(JSON.stringify(text)));
await page.goto(`${url}/healthz`); // any page of the server's origin
process.stdin.on("end", () => page.evaluate(() => globalThis.cancel())).resume();
await page.evaluate((prompt) => new Promise((resolve) => {
  const source = new EventSource(`/v1/chat?${new URLSearchParams({ prompt })}`);
  globalThis.cancel = () => resolve(source.close());
  source.onmessage = ({ data }) => report(JSON.parse(data).choices[0].delta.content);
  source.addEventListener("end", () => report("[end]"));
  source.onerror = ({ data }) => {
    if (data) report(`[${JSON.parse(data).error.status}]`);
    else if (source.readyState === EventSource.CLOSED) resolve();
  };
}), prompt);
process.stdin.destroy();
await browser.close();
