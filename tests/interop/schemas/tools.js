// @ts-check
// The official clients of the Model Context Protocol, as AI clients use them: they find a pet and
// put it into a cart.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import * as latest from '@modelcontextprotocol/client';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { check } from '../../node/lib/suite.js';

const INFO = { name: 'check', version: '1' };
/** @type {[string, () => any, any][]} */
const CLIENTS = [
  ['sdk 1', () => new Client(INFO), StreamableHTTPClientTransport],
  ['client 2', () => new latest.Client(INFO), latest.StreamableHTTPClientTransport],
  [
    'client 2, auto',
    () => new latest.Client(INFO, { versionNegotiation: { mode: 'auto' } }),
    latest.StreamableHTTPClientTransport,
  ],
];
// What others ask of a server that has tools alone.
const SCENARIOS = ['server-initialize', 'ping', 'tools-list', 'dns-rebinding-protection'];

/** @param {import('./shop.js').Shop} shop */
export function toolChecks({ url, staff }) {
  const address = new URL('/mcp', url);

  /**
   * Calls a tool; returns whether it failed, and the text that a model reads.
   * @param {any} client
   * @param {string} name
   * @param {object} fields
   * @returns {Promise<[boolean, string]>}
   */
  async function call(client, name, fields) {
    const { content, isError } = await client.callTool({ name, arguments: fields });
    return [isError === true, content[0].text];
  }

  for (const [name, make, Transport] of CLIENTS) {
    /**
     * @param {object} headers
     * @param {(client: any) => Promise<void>} use
     */
    async function visit(headers, use) {
      const client = make();
      await client.connect(new Transport(address, { requestInit: { headers } }));
      try {
        await use(client);
      } finally {
        await client.close();
      }
    }

    check('mcp', name, 'finds a pet and puts it into the cart', () =>
      visit({ authorization: `Bearer ${staff}` }, async (client) => {
        const { tools } = await client.listTools();
        assert(tools.some((/** @type {any} */ tool) => tool.name === 'petstore_add_to_cart'));
        const [, found] = await call(client, 'petstore_list_pets', { species: 'cat' });
        const [pet] = JSON.parse(found).pets;
        const [failed, text] = await call(client, 'petstore_add_to_cart', { pet_id: pet.id });
        assert(!failed, text);
        assert.equal(JSON.parse(text).cart.pets[0].name, 'Miso');
      }),
    );

    check('mcp', name, 'reads why a call has failed', () =>
      visit({}, async (client) => {
        assert.deepEqual(await call(client, 'petstore_get_pet', { pet_id: 'x' }), [
          true,
          "not_found (PET_UNKNOWN): there is no pet 'x'",
        ]);
        const [failed, text] = await call(client, 'petstore_get_cart', {});
        assert(failed && text.startsWith('unauthenticated'), text);
      }),
    );
  }

  const program = new URL(
    '../node_modules/@modelcontextprotocol/conformance/dist/index.js',
    import.meta.url,
  ).pathname;
  for (const scenario of SCENARIOS) {
    check('mcp', 'conformance', scenario, async () => {
      await promisify(execFile)(process.execPath, [
        program,
        'server',
        '--url',
        address.href,
        '--scenario',
        scenario,
      ]);
    });
  }
}
