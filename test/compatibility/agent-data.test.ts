// Starts an agent on the data directory of a release. Its registry and its supernode are down, so
// every byte comes from the cache, and no TLS handshake compares its certificate with today's date.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { readInventory } from "@sampan/p2p/pieces";
import { formatAddress } from "@sampan/server/config";
import { assertContains } from "./contains.ts";
import { type Fixture, openFixture } from "./fixture.ts";
import { assertContent, createClient, type RecordedContent } from "./registry-client.ts";
import { agentRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

interface Expected {
  readonly registry: string;
  readonly supernode: string;
  readonly status: { readonly node: string };
  /** A public image. */
  readonly content: RecordedContent;
  readonly privateLayer: { readonly path: string; readonly digest: string };
}

interface Expected070 {
  /** The path of a blocked manifest. */
  readonly blocked: string;
  /** The repositories and tags of each cached blob, by digest. */
  readonly cachedNames: unknown;
}

interface PartialLayer {
  readonly path: string;
  readonly ranges: readonly (readonly [range: string, digest: string])[];
  /** A range that the cache lacks. */
  readonly unread: string;
}

test("an agent of release 0.3.0 keeps its identity and serves from its cache", async (context) => {
  await checkAgent(await openFixture(context, "agent-0.3.0"));
});

for (const version of ["0.4.0", "0.5.0", "0.6.0"]) {
  test(`an agent of release ${version} also serves ranges of a partly read layer`, async (context) => {
    const fixture = await openFixture(context, `agent-${version}`);
    const origin = await checkAgent(fixture);
    const { partialLayer } = await fixture.read<{ partialLayer: PartialLayer }>("expected.json");
    const get = (range: string) => fetch(origin + partialLayer.path, { headers: { range } });
    assert.equal(partialLayer.ranges.length, 3);
    for (const [range, digest] of partialLayer.ranges)
      assert.equal(
        computeDigest(Buffer.from(await (await get(range)).arrayBuffer())),
        digest,
        range,
      );
    assert.ok((await get(partialLayer.unread)).status >= 500);
  });
}

test("an agent of release 0.7.0 refuses a blocked image, and names what it has pulled", async (context) => {
  const fixture = await openFixture(context, "agent-0.7.0");
  const { blocked, cachedNames } = await fixture.read<Expected070>("expected.json");
  assert.equal((await fetch((await checkAgent(fixture)) + blocked)).status, 451);

  const data = join(fixture.path, "data");
  const cached: { digest: string; names: unknown }[] = JSON.parse(
    await sampan(["agent", "cache", "list", "--data", data, "--json"]),
  );
  const found = Object.fromEntries(cached.map(({ digest, names }) => [digest, names]));
  assertContains(found, cachedNames, "names");
});

/** Returns the origin of the agent, which runs until the test ends. */
async function checkAgent({ sandbox, path, createEnv, read }: Fixture): Promise<string> {
  const { registry, supernode, status, content, privateLayer } =
    await read<Expected>("expected.json");
  for (const address of [registry, supernode]) {
    await sandbox.listen(
      createServer((_, response) => response.writeHead(503).end()),
      address,
    );
  }
  const flags = { defaultRegistry: registry, offlineTagMaxAge: "1d" };
  const { listen, adminListen } = await sandbox.start(
    agentRole(createEnv(), join(path, "data"), flags, null),
  );
  assert.ok(adminListen !== null);
  const found = await (await fetch(`http://${formatAddress(adminListen)}/status`)).json();
  assertContains(found, { node: status.node, supernodes: [{ address: supernode }] }, "status");

  const origin = `http://${formatAddress(listen)}`;
  const send = createClient(origin, null);
  await assertContent(send, content);

  // A private layer stays cached, but only the registry can authorize a pull of it.
  const cached = await readInventory(join(path, "data", "pieces"));
  assert.ok(cached.some(({ digest, isComplete }) => digest === privateLayer.digest && isComplete));
  assert.ok((await send("GET", privateLayer.path)).status >= 500);
  return origin;
}
