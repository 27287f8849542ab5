// Connects a released agent to a supernode. In 0.5.0 and 0.6.0, the swarm's CA was rotated after the agent
// had joined, and the agent was killed in the middle of a download.
//
// In 0.7.0, the agent has reported a container instead. An image was blocked while a second agent was offline
// and a third was evicted.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, readFile, rename } from "node:fs/promises";
import { createServer } from "node:http2";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readInventory } from "@sampan/p2p/pieces";
import { formatAddress } from "@sampan/server/config";
import type { AgentReady } from "@sampan/server/roles/agent";
import { waitFor } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { type Fixture, openFixture } from "./fixture.ts";
import { assertHistory, type RecordedHistory, readChart } from "./history.ts";
import { connectTo } from "./installation.ts";
import {
  adminPassword,
  assertContent,
  assertViews,
  createClient,
  uploadBlob,
} from "./registry-client.ts";
import { agentRole, createQuietEnv, registryRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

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

interface Expected070 extends Pick<Expected, "status"> {
  /** The registry's responses by path. */
  readonly views: Readonly<Record<string, unknown>>;
  readonly blockLists: unknown;
  /** The path of the blocked manifest. */
  readonly blocked: string;
  readonly rollOuts: readonly { readonly id: string }[];
  /** What the runtime returns once it has removed the container's image, by method and in base64. */
  readonly runtime: Readonly<Record<string, string>>;
}

interface RunningImages {
  readonly items: readonly [{ readonly digest: string; readonly name: string }];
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

test("a swarm of release 0.7.0 keeps its blocks, its containers and its pulls", async (context) => {
  const fixture = await openFixture(context, "agent-0.7.0");
  const expected = await fixture.read<Expected070>("expected.json");
  const { blocked, rollOuts, status, views } = expected;
  const { send, command, startAgent } = await startServer(fixture);
  await assertViews(send, views);
  const data = join(fixture.path, "server");
  const lists = await sampan(["supernode", "blocks", "--data", data, "--json"]);
  assertContains(JSON.parse(lists), expected.blockLists, "lists");

  // Only the agent's file then has the digest of the container's image.
  await command(`running forget ${status.node} --yes`);
  const runtimeSocket = join(fixture.sandbox.directory, "cri.sock");
  await serveRuntime(context, runtimeSocket, expected.runtime);
  const agent = await startAgent({ runtimeSocket });
  assertContains(await connectedStatus(agent), status, "status");
  const running = await waitFor(
    "the agent's report",
    async () => (await send("GET", "running/images")).json(),
    {
      until: ({ items }) => items.length > 0,
    },
  );
  const [{ digest, name }] = (views["running/images"] as RunningImages).items;
  assertContains(running.items, [{ digest, name }], "running images");
  for (const rollOut of rollOuts) {
    const read = async () => (await send("GET", `p2p/roll-outs/${rollOut.id}`)).json();
    const found = await waitFor("the agent's pull", read, {
      until: ({ counts }) => counts?.done === 1,
    });
    assertContains(found, rollOut, "roll-out");
  }

  // A registry that had lost the secret of its list would begin another, which lifts nothing.
  await command("store connect --yes");
  await command("block remove open/bad:v1");
  const mirror = createClient(`http://${formatAddress(agent.listen)}`, null);
  await waitFor(
    "the agent to lift the block",
    async () => (await mirror("GET", blocked)).status === 200,
  );
});

/** Answers gRPC calls with the recorded responses, and all others with UNIMPLEMENTED. */
async function serveRuntime(
  context: TestContext,
  socket: string,
  responses: Expected070["runtime"],
): Promise<void> {
  const server = createServer((request, response) => {
    const body = responses[request.resume().url];
    response.writeHead(200, { "grpc-status": body === undefined ? 12 : 0 });
    response.end(Buffer.from(body ?? "", "base64"));
  });
  await once(server.listen(socket), "listening");
  context.after(() => server.close());
}

/** Starts the archive's registry and supernode. `startAgent` connects the archive's agent to them. */
async function startServer({ sandbox, path, createEnv }: Fixture) {
  const { listen, supernode } = await sandbox.start(
    registryRole(createEnv(), join(path, "server"), {}),
  );
  assert.ok(supernode !== null);
  const flags = { supernodes: supernode.address, defaultRegistry: formatAddress(listen) };
  const startAgent = (own: Readonly<Record<string, string>> = {}) =>
    sandbox.start(agentRole(createEnv(), join(path, "data"), { ...flags, ...own }, null));
  return { ...connectTo(`http://${formatAddress(listen)}`), startAgent };
}

async function checkSwarm(fixture: Fixture): Promise<void> {
  const { status, authority, history } = await fixture.read<Expected>("expected.json");
  const { send, startAgent } = await startServer(fixture);
  assertContains(await connectedStatus(await startAgent()), status, "status");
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
