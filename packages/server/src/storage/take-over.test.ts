import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { claimBlobs } from "./blob-claims.ts";
import { prepareTakeOver } from "./take-over.ts";

test("a recovery takes over a bucket only after its owner has stopped", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const ids = new Set<string>();
  const claims = {
    list: async () => [...ids],
    add: async (id: string) => void ids.add(id),
    remove: async (id: string) => void ids.delete(id),
  };
  const blobs = createMemoryBlobs(env);
  const open = async () => ({
    blobs,
    claims,
    store: await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {}),
  });
  const bucket = {
    place: "s3://images",
    name: "s3://images",
    owner: null,
    isDisconnected: false,
    takeOverCode: null,
  };
  const claimant = (fingerprint: string) => ({
    ...bucket,
    location: {
      fingerprint,
      store: "db",
      deployment: [""],
      directory: { fingerprint, store: "/data", deployment: [""] },
      isShared: true,
    },
  });
  const run = async () => {
    const [old, recovered] = [await open(), await open()];
    const owner = await claimBlobs(env, old, claimant("old"));
    assert.ok(owner.ok);
    const stop = new AbortController();
    const running = owner.value.run(stop.signal);
    const refused = await prepareTakeOver(env, recovered, claimant("new"));
    assert.match(refused.ok ? "" : refused.error, /in use by a running registry/);
    assert.equal(await owner.value.mayDelete(), true);

    stop.abort();
    await running;
    const prepared = await prepareTakeOver(env, recovered, claimant("new"));
    assert.ok(prepared.ok);
    const taken = await claimBlobs(env, recovered, prepared.value);
    assert.ok(taken.ok && (await taken.value.mayDelete()));
    assert.equal((await claimBlobs(env, old, claimant("old"))).ok, false);
  };
  await world.drive(run());
});
