import { deepEqual, match } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import type { ApiSupernode, ApiSwarmCa } from "../../base/schema/index.ts";
import { createSwarmKeys } from "./swarm-ca.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const ca: ApiSwarmCa = { id: "old", stage: "done", waiting_for: [] };
const idle = {
  start_time: "2026-01-01T00:00:00Z",
  other_supernodes: [],
  connected_nodes: 0,
  disconnected_nodes: 0,
  blobs: 0,
  active_downloads: 0,
  cache_bytes: 0,
  cache_limit_bytes: 0,
  received_bytes: { from_peers: 0, from_supernode: 0, from_source: 0 },
};

/** Serves the preheat ports of supernodes `s0`, `s1` and so on. */
async function open(context: TestContext, ...reports: Partial<ApiSupernode>[]) {
  const rotations: string[] = [];
  const urls: string[] = [];
  for (const [index, report] of reports.entries()) {
    const supernode = { ...idle, id: `s${index}`, address: `s${index}`, ...report };
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        if (body !== "") {
          rotations.push(`${supernode.id} ${body}`);
          supernode.ca = { ...ca, id: "new" };
        }
        response.end(JSON.stringify(body ? supernode.ca : { supernode, nodes: [], downloads: [] }));
      });
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    context.after(() => server.close());
    urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  const keys = createSwarmKeys(env, {
    p2p: { status: () => ({}), nodes: () => [], downloads: () => [] },
    kv: { read: async () => ({ status: {}, stores: [] }) },
    remoteSupernodes: { urls, readToken: async () => "token" },
  });
  const rotate = async (revoke: boolean) => JSON.stringify(await keys.rotate({ revoke }));
  return { keys, rotate, rotations };
}

test("a rotation starts on one supernode of each cluster", async (context) => {
  const { rotate, rotations } = await open(
    context,
    { ca, other_supernodes: ["s1"] },
    { ca },
    { ca: { ...ca, id: "other" } },
  );
  match(await rotate(false), /"ok":true/);
  deepEqual(rotations, ['s0 {"revoke":false}', 's2 {"revoke":false}']);
});

test("a supernode that cannot follow stops a rotation, and is named after a revocation", async (context) => {
  match(await (await open(context)).rotate(true), /has no supernode/);
  for (const [other, why] of [
    [{}, /needs an upgrade/],
    [{ ca }, /has not found all others/],
  ] as const) {
    const { rotate, rotations } = await open(context, { ca }, other);
    match(await rotate(false), why);
    match(await rotate(true), /is revoked, but the supernode http:\S+ may still use it/);
    deepEqual(rotations, ['s0 {"revoke":true}']);
  }
});

test("a CA is listed as retiring while any supernode accepts it", async (context) => {
  const slow: ApiSwarmCa = { id: "new", old_id: "old", stage: "active", waiting_for: ["agent a"] };
  const { keys } = await open(context, { ca: slow }, { ca: { ...ca, id: "new" } });
  deepEqual(await keys.list(), [
    { kind: "swarm-ca", id: "new", state: "active", waiting_for: "agent a" },
    { kind: "swarm-ca", id: "old", state: "retiring" },
  ]);
});
