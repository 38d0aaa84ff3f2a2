// @ts-check
// One plain HTTP exchange with Node's own clients, for requests that no RPC client would send.

import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import { setTimeout } from 'node:timers/promises';

/**
 * @typedef {string | Buffer} Part
 * @typedef {Record<string, any>} Headers
 * @typedef {{ status: number, headers: Headers, trailers: Headers, body: Buffer }} Reply
 * @typedef {object} Request
 * @property {string} [method]
 * @property {Headers} [headers]
 * @property {Part | Part[]} [body]
 * @property {http2.ClientHttp2Session} [session]
 * @property {http.Agent} [agent]
 */

/**
 * Sends `body` (a Buffer, a string or a list of those, written one by one) and resolves to
 * { status, headers, trailers, body, json() }. Over HTTP/2 it takes `session`, if there is one.
 * @param {string} version
 * @param {string} url
 * @param {Request} request
 * @returns {Promise<Reply & { json(): any }>}
 */
export async function exchange(version, url, { method = 'POST', headers, body, session, agent }) {
  const parts = [body ?? []].flat();
  const reply = await (version === '2'
    ? exchange2(new URL(url), method, headers, parts, session)
    : exchange1(new URL(url), method, headers, parts, agent));
  return { ...reply, json: () => JSON.parse(reply.body.toString()) };
}

/**
 * @param {URL} url
 * @param {string} method
 * @param {Headers | undefined} headers
 * @param {Part[]} parts
 * @param {http.Agent | undefined} agent
 * @returns {Promise<Reply>}
 */
function exchange1(url, method, headers, parts, agent) {
  const { request } = url.protocol === 'https:' ? https : http;
  return new Promise((resolve, reject) => {
    const stream = request(url, { method, headers, agent }, async (reply) => {
      try {
        const chunks = await reply.toArray();
        const { statusCode: status = 0, headers, trailers } = reply;
        resolve({ status, headers, trailers, body: Buffer.concat(chunks) });
      } catch (error) {
        reject(error);
      }
    });
    stream.on('error', reject);
    send(stream, parts);
  });
}

/**
 * @param {URL} url
 * @param {string} method
 * @param {Headers | undefined} headers
 * @param {Part[]} parts
 * @param {http2.ClientHttp2Session | undefined} session
 * @returns {Promise<Reply>}
 */
async function exchange2(url, method, headers, parts, session) {
  const own = session ?? http2.connect(url.origin);
  try {
    return await new Promise((resolve, reject) => {
      own.on('error', reject);
      const stream = own.request(
        { ':method': method, ':path': url.pathname + url.search, ...headers },
        { endStream: parts.length === 0 },
      );
      /** @type {Buffer[]} */
      const chunks = [];
      /** @type {Headers} */
      let head = {};
      /** @type {Headers} */
      let trailers = {};
      stream.on('response', (got) => (head = got));
      stream.on('trailers', (got) => (trailers = got));
      stream.on('data', (/** @type {Buffer} */ chunk) => chunks.push(chunk));
      stream.on('error', reject);
      stream.on('close', () => {
        const { ':status': status, ...headers } = head;
        if (status === undefined) reject(new Error(`stream ended with reset ${stream.rstCode}`));
        resolve({ status, headers, trailers, body: Buffer.concat(chunks) });
      });
      send(stream, parts);
    });
  } finally {
    if (!session) own.close();
  }
}

/**
 * @param {import('node:stream').Writable} stream
 * @param {Part[]} parts
 */
async function send(stream, parts) {
  for (const part of parts) {
    stream.write(part);
    // Lets each part leave by itself.
    if (parts.length > 1) await setTimeout(20);
  }
  stream.end();
}
