// A registry reads supernodes that run apart, as in the Helm chart. Every node is a real process.

import { deepEqual, equal, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage } from "@sampan/oci/testing";
import type { ApiP2pNode, ApiP2pStatus, ApiP2pTraffic } from "@sampan/registry/schema";
import { filesLayer } from "@sampan/scanner/testing";
import { waitFor } from "../../harness/wait.ts";
import { createManagementClient } from "../replication/management-client.ts";
import { createRegistryClient } from "../replication/registry-client.ts";
import { sampan, startAgent, startNode, startSupernode } from "./cluster.ts";

const login = { username: "admin", password: "Overview-test-1" };

test("a registry merges its supernodes, and reports why it cannot read one", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "sampan-overview-"));
  const running: { stop(): Promise<void> }[] = [];
  context.after(async () => {
    await Promise.all(running.map((each) => each.stop()));
    await rm(folder, { recursive: true, force: true });
  });
  const [host, a, b] = [await freeAddress(), await freeAddress(), await freeAddress()];
  const [token, otherToken] = [join(folder, "token"), join(folder, "other-token")];
  await writeFile(token, "the-first-preheat-token");
  await writeFile(otherToken, "the-second-preheat-token");
  const first = await startSupernode(join(folder, "a"), {
    SAMPAN_PREHEAT_LISTEN: a,
    SAMPAN_PREHEAT_TOKEN_FILE: token,
  });
  running.push(first.daemon);
  const { invitation } = first;
  const second = await startSupernode(join(folder, "b"), {
    SAMPAN_PREHEAT_LISTEN: b,
    SAMPAN_PREHEAT_TOKEN_FILE: otherToken,
    SAMPAN_CLUSTER_KEYS: join(folder, "a", "data", "cluster"),
    SAMPAN_SUPERNODES: invitation.address,
  });
  running.push(second.daemon);
  const environment = {
    SAMPAN_DATA: join(folder, "registry"),
    SAMPAN_LISTEN: host,
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_ADMIN_PASSWORD: login.password,
    SAMPAN_PREHEAT_TOKEN_FILE: token,
    // One URL is repeated, and one is not a supernode's.
    SAMPAN_SUPERNODE_URLS: [a, a, b, host].map((each) => `http://${each}`).join(","),
  };
  const logFile = join(folder, "registry.log");
  running.push(
    await startNode(["serve", "registry"], {
      adminListen: await freeAddress(),
      environment,
      logFile,
    }),
  );
  const registry = createRegistryClient(`http://${host}`, login);
  const api = createManagementClient(registry);
  const status = () => api.read<ApiP2pStatus>("/system/p2p");
  const untilStates = (states: string) =>
    waitFor(
      `the states ${states}`,
      async () => (await status()).supernodes?.map(({ state }) => state).join(" ") === states,
    );

  equal((await fetch(`http://${a}/status`)).status, 401);
  await untilStates("up refused down");
  await writeFile(token, "the-second-preheat-token");
  await untilStates("up up down");

  const agent = await startAgent({
    folder: join(folder, "agent"),
    invitation,
    environment: { SAMPAN_DEFAULT_REGISTRY: host },
  });
  running.push(agent);
  await waitFor(
    "both supernodes",
    async () => (await agent.status()).supernodes.filter((each) => each.reachable).length === 2,
  );
  const image = buildImage(
    Array.from({ length: 8 }, () => filesLayer({ data: randomBytes(300_000) })),
  );
  await registry.push("library/app", image, "1");
  await createRegistryClient(`http://${agent.mirror}`, login).expectImage(
    "library/app",
    "1",
    image,
  );
  const total = (traffic?: ApiP2pTraffic) =>
    Object.values(traffic ?? {}).reduce((sum, part) => sum + part, 0);
  // An agent does not repeat a lost report, so the total can be lower than the image's size.
  await waitFor("received bytes", async () => total((await status()).totals?.received_bytes) > 0);
  const nodes = await api.read<ApiP2pNode[]>("/system/p2p/nodes");
  deepEqual(
    nodes.map((node) => total(node.received_bytes) > 0),
    [true],
  );

  await second.daemon.stop();
  await untilStates("up down down");
  const overview = sampan(["swarm", "overview"], {
    SAMPAN_URL: `http://${host}`,
    SAMPAN_PASSWORD: login.password,
  });
  await rejects(overview, /cannot read 2 of 3 supernodes/);
});
