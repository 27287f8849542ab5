// Connects a released agent to a supernode. The swarm's CA was rotated after the agent had
// joined, and the agent was killed in the middle of a download.

import assert from "node:assert/strict";
import { mkdir, readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { readInventory } from "@sampan/p2p/pieces";
import { formatAddress } from "@sampan/server/config";
import type { AgentReady } from "@sampan/server/roles/agent";
import { waitFor } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { type Fixture, openFixture } from "./fixture.ts";
import { assertHistory, type RecordedHistory, readChart } from "./history.ts";
import { adminPassword, assertContent, createClient, uploadBlob } from "./registry-client.ts";
import { agentRole, createQuietEnv, registryRole } from "./sandbox.ts";

interface Expected {
  readonly status: { readonly node: string };
  /** The ID of the CA after the rotation. */
  readonly authority: string;
  /** The file `half-layer` has the whole content. */
  readonly halfLayer: {
    readonly path: string;
    readonly digest: string;
    readonly storedBytes: number;
  };
  /** The supernode's charts, since 0.6.0. */
  readonly history?: RecordedHistory;
}

/** Returns the agent's status once it has reached its supernode. */
function connectedStatus({ adminListen }: AgentReady) {
  assert.ok(adminListen !== null);
  const send = createClient(`http://${formatAddress(adminListen)}`, null);
  return waitFor(
    "the agent to reach its supernode",
    async () => (await send("GET", "/status")).json(),
    {
      until: ({ supernodes }) => supernodes[0]?.reachable === true,
    },
  );
}

for (const version of ["0.5.0", "0.6.0"]) {
  test(`an agent of release ${version} trusts its supernode under their rotated CA`, async (context) =>
    checkSwarm(await openFixture(context, `agent-${version}`)));

  test(`a half-downloaded layer of release ${version} needs only its missing pieces`, async (context) =>
    checkHalfLayer(await openFixture(context, `agent-${version}`)));
}

async function checkSwarm({ sandbox, path, createEnv, read }: Fixture): Promise<void> {
  const { status, authority, history } = await read<Expected>("expected.json");
  const { listen, supernode } = await sandbox.start(
    registryRole(createEnv(), join(path, "server"), {}),
  );
  assert.ok(supernode !== null);
  const flags = { supernodes: supernode.address, defaultRegistry: formatAddress(listen) };
  const agent = await sandbox.start(agentRole(createEnv(), join(path, "data"), flags, null));
  assertContains(await connectedStatus(agent), status, "status");
  const send = createClient(`http://${formatAddress(listen)}`);
  const keys: { id: string; state: string }[] = (await send("GET", "system/keys")).json();
  assert.equal(keys.find(({ id }) => id === authority)?.state, "active");
  if (history !== undefined) assertHistory(await readChart(send, "swarm"), history);
}

/** Links in worker threads compare certificates with today's date, so the cache moves to a new swarm. */
async function checkHalfLayer({ sandbox, path, read }: Fixture): Promise<void> {
  const { halfLayer } = await read<Expected>("expected.json");
  const { listen, supernode } = await sandbox.start(
    registryRole(createQuietEnv(), join(path, "new-server"), { adminPassword }),
  );
  assert.ok(supernode !== null);
  const defaultRegistry = formatAddress(listen);
  const send = createClient(`http://${defaultRegistry}`);
  await send("POST", "projects", { body: { project_name: "open", public: true } });
  const layer = await readFile(join(path, "half-layer"));
  assert.equal((await uploadBlob(send, "open/half", layer)).status, 201);

  const data = join(path, "new-agent");
  await mkdir(data);
  for (const name of ["FORMAT", "pieces"]) await rename(join(path, "data", name), join(data, name));
  const invitation = { addresses: [supernode.address], token: supernode.createToken(600_000) };
  const agent = await sandbox.start(
    agentRole(createQuietEnv(), data, { defaultRegistry }, invitation),
  );
  await connectedStatus(agent);
  const mirror = createClient(`http://${formatAddress(agent.listen)}`, null);
  await assertContent(mirror, [[`${halfLayer.path}?ns=${defaultRegistry}`, halfLayer.digest]]);

  await waitFor("the cache to have the whole layer", async () =>
    (await readInventory(join(data, "pieces"))).some(
      ({ digest, isComplete }) => digest === halfLayer.digest && isComplete,
    ),
  );
  // On a busy machine, an agent that has waited a second for its supernode asks the registry.
  const { fromSource, fromSupernode } = (await connectedStatus(agent)).receivedBytes;
  assert.ok(fromSupernode > 0);
  assert.equal(fromSupernode + fromSource, layer.length - halfLayer.storedBytes);
}
