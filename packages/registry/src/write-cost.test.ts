// Counts what pushes and deletions ask of the store, in a project without policies. Each commit is one
// sync. If a count must rise, check its cost with `npm run bench -- write-cost`.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { computeDigest } from "@sampan/oci/model";
import { createMemoryBlobs } from "./base/blobs/memory.ts";
import { countingStore, noCounts } from "./base/meta/testing/counting-store.ts";
import { manifestOf, ociManifest } from "./content/distribution/testing/registry-world.ts";
import { install } from "./operation/startup/installation.store.ts";
import { createRegistry } from "./registry.ts";

async function createScene(env: Env, signal: AbortSignal) {
  let counts = noCounts();
  const store = countingStore(
    await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {}),
    () => counts,
  );
  assert.ok(
    (
      await install(store, {
        adminPasswordHash: "none",
        nowMs: env.clock.now(),
        trash: { retentionMs: null },
      })
    ).ok,
  );
  const times = { uploadExpiryMs: 3_600_000, graceMs: 3_600_000 };
  const { distribution, run } = createRegistry(
    env,
    { store, blobs: createMemoryBlobs(env) },
    { ...times, version: "1", externalUrl: null, auth: "none", instance: "a", hashWorkers: 0 },
  );
  async function send(method: string, target: string, bytes: Buffer = Buffer.alloc(0)) {
    const [path = "", query = ""] = `/v2/library/app/${target}`.split("?");
    const reply = await distribution.answer(distribution.match(method, path), {
      method,
      path,
      query,
      origin: "",
      clientAddress: null,
      headers: { "content-type": ociManifest },
      body: { bytes: bytes.length, drain: async (take) => void (await take(bytes)) },
    });
    return reply.status;
  }
  return {
    send,
    pass: (ms: number) => env.clock.sleep(ms),
    startBackground: () => void run(signal),
    async push(tag: string, layer = Buffer.from(`layer of ${tag}`)) {
      const config = Buffer.from(JSON.stringify({ tag }));
      for (const blob of [config, layer])
        await send("POST", `blobs/uploads/?digest=${computeDigest(blob)}`, blob);
      const manifest = manifestOf(config, [layer]);
      assert.equal(await send("PUT", `manifests/${tag}`, manifest), 201);
      return {
        remove: async () =>
          assert.equal(await send("DELETE", `manifests/${computeDigest(manifest)}`), 202),
      };
    },
    async count(work: () => Promise<unknown>) {
      counts = noCounts();
      await work();
      const { gets, scans, rows, writes, commits } = counts;
      return { gets, scans, rows, writes, commits };
    },
  };
}

function check(
  name: string,
  body: (scene: Awaited<ReturnType<typeof createScene>>) => Promise<void>,
) {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const end = new AbortController();
    setMaxListeners(0, end.signal);
    await world.drive(
      createScene(world.env, end.signal)
        .then(body)
        .finally(() => end.abort()),
    );
  });
}

check("a push and a deletion read and write a fixed number of keys", async ({ push, count }) => {
  const image = await push("v1");
  assert.deepEqual(
    [await count(() => push("v2")), await count(image.remove)],
    [
      { gets: 40, scans: 2, rows: 0, writes: 31, commits: 5 },
      { gets: 37, scans: 17, rows: 2, writes: 33, commits: 1 },
    ],
  );
});

check(
  "a shared layer adds no commit, and goes with its last images",
  async ({ push, count, send }) => {
    const layer = Buffer.from("shared");
    const [first, second, third] = [
      await push("v1", layer),
      await push("v2", layer),
      await push("v3", layer),
    ];
    assert.equal((await count(first.remove)).commits, 1);
    assert.equal(await send("HEAD", `blobs/${computeDigest(layer)}`), 200);
    await Promise.all([second.remove(), third.remove()]);
    assert.equal(await send("HEAD", `blobs/${computeDigest(layer)}`), 404);
  },
);

check(
  "the event consumers share one commit after a push",
  async ({ push, count, pass, startBackground }) => {
    startBackground();
    await pass(10_000);
    await push("v1");
    // The others log the event, set the repository's update time, request a count of the project's
    // usage, store it, and raise the mark that shows lost commits.
    assert.equal((await count(() => pass(5_000))).commits, 6);
  },
);

check(
  "an idle registry rereads only single pages after many deletions",
  async ({ push, count, pass, startBackground }) => {
    const images = 210;
    for (let index = 0; index < images; index += 1) await (await push(`v${index}`)).remove();
    startBackground();
    await pass(70_000);
    const { rows } = await count(() => pass(30_000));
    // They are the last of the collector's queue, each second, and the first of the recycle bin.
    assert.ok(rows < 30 * ((2 * images) % 64) + 2 * images, `${rows} rows`);
  },
);
