import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createDirectLayers, type DirectLayerDeps } from "./direct-layers.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });

function createNode(agent: number | null | "down") {
  const node = { agent, missingBytes: 1_000, failures: 0, nowMs: 0, reads: 0 };
  const deps: DirectLayerDeps = {
    node: {
      snapshots: async () => [
        { name: "a", parent: "", source: "r.test/app:1", digest: "sha256:a" },
      ],
      directoryOf: async () => "/layer",
    },
    files: {
      missingBytes: async () => node.missingBytes,
      async readAll() {
        node.reads++;
        if (node.failures-- > 0) throw new IoError("io", "cannot read");
        node.missingBytes = 10;
      },
    },
    async askAgent() {
      if (node.agent === "down") throw new IoError("unreachable", "connection refused");
      return node.agent;
    },
  };
  const clock = { ...env.clock, monotonic: () => node.nowMs };
  const pass = createDirectLayers({ clock, log: env.log }, new AbortController().signal);
  const readsAfter = async (seconds: number): Promise<number> => {
    node.nowMs += seconds * 1000;
    await Promise.all([pass(deps), pass(deps)]);
    return node.reads;
  };
  return { node, readsAfter };
}

test("a new layer is fetched at once if it bypasses its agent", async () => {
  const agents = ["down", 410, 204, null] as const;
  deepEqual(
    await Promise.all(agents.map((agent) => createNode(agent).readsAfter(0))),
    [1, 1, 0, 0],
  );
});

test("a layer stays lazy while its agent restarts, but not once it has left the agent", async () => {
  const { node, readsAfter } = createNode(204);
  await readsAfter(0);
  node.agent = 410;
  deepEqual([await readsAfter(90), await readsAfter(90)], [0, 1]);
});

test("a fetch is repeated only after a failure or a restart of the snapshotter", async () => {
  const { node, readsAfter } = createNode("down");
  node.failures = 1;
  deepEqual(
    [await readsAfter(0), await readsAfter(2), await readsAfter(30), await readsAfter(30)],
    [1, 1, 2, 2],
  );
  node.missingBytes = 1_000;
  deepEqual(await readsAfter(30), 3);
});
