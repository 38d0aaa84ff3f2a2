// Stream a chat completion with OpenAI's SDK, for tests/rpcrt/http/routes/chat.py: sdk.js URL PROMPT
import assert from "node:assert/strict";
import OpenAI from "openai";

const [url, prompt] = process.argv.slice(2);
assert.match(url, /^http:\/\/127\.0\.0\.1:\d+$/);
const { completions } = new OpenAI({ baseURL: `${url}/v1`, apiKey: "none", maxRetries: 0 }).chat;
const request = { model: "echo", temperature: 0, messages: [{ role: "user", content: prompt }] };
const print = (text) => console.log(JSON.stringify(text));

await assert.rejects(completions.create(request), { status: 400, message: /set stream: true/ });

// This helper is stricter than create(): it needs each chunk's index, a role and a finish_reason.
const stream = completions.stream(request);
stream.on("chunk", (chunk) => print(chunk.choices[0].delta.content));
process.stdin.on("end", () => stream.abort()).resume();
try {
  assert.equal(await stream.finalContent(), prompt);
  print("[end]");
} catch (error) {
  if (!(error instanceof OpenAI.APIError)) throw error;
  if (!stream.aborted) print(`[${error.error.status}]`);
}
process.stdin.destroy();
