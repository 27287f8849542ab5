// Backups and restores in which the stores handle the chunks, and in which some stores cannot.

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { createBackup, openBackup, verifyBackup } from "@sampan/backup";
import { encodeBatch, encodeEnd } from "@sampan/backup/items";
import { createMemoryDestination } from "@sampan/backup/testing";
import { Backoffer } from "../../client/routing/backoffer.ts";
import { CallFailed } from "../../client/testing/handler-transport.ts";
import { unimplemented } from "../../client/transport.ts";
import { encodeRow } from "../records.ts";
import { restoreCluster } from "../restore.ts";
import { abandonRestore, claimCluster } from "../restore-target.ts";
import { createClusterSource } from "../source.ts";
import { dump, put, scenario, signal, type TestCluster } from "../testing/backup-world.ts";

/** The keys cross the length of an encoded group, and the values that of a short value. */
const pairs = Object.fromEntries(
  Array.from({ length: 300 }, (_, n) => [
    `k${100 + n}${"-".repeat(n % 15)}`,
    `${n}`.padEnd(250 + (n % 10), "v"),
  ]),
);

async function fill(cluster: TestCluster): Promise<TestCluster> {
  const client = await cluster.connect();
  await put(client, pairs);
  await client.regions("transactional").split(["a", "k150", "k151", "k300", "z"]);
  return cluster;
}

function lackChunksAfter(cluster: TestCluster, calls: number): void {
  let left = calls;
  cluster.hooks.afterChunkCall = () => {
    if (left-- <= 0) throw new CallFailed(unimplemented, "unknown method");
  };
}

scenario(
  "the stores' chunks are stored in order, encrypted, and ingested",
  async ({ env, start }) => {
    const { access } = await fill(await start());
    const destination = createMemoryDestination();
    const source = createClusterSource(env, access, { version: "test", chunkBytes: 4_096 });
    const options = { passphrase: "secret", grouping: { listedChunksMax: 3, partChunksMax: 4 } };
    await createBackup(env, { source, destination }, options, signal);
    assert.ok([...destination.files.keys()].some((path) => path.includes("parts/000004/")));
    assert.ok([...destination.files.values()].every((file) => !Buffer.from(file).includes("k100")));
    assert.deepEqual((await verifyBackup(env, destination, options, signal)).problems, []);

    const reader = await openBackup(env, destination, options, signal);
    try {
      const keys: string[] = [];
      for await (const items of reader.items()) {
        for (const item of items) if (item.type === "record") keys.push(`${item.key.subarray(1)}`);
      }
      assert.deepEqual(keys, Object.keys(pairs));
      const target = await start();
      const client = await target.connect();
      // These boundaries fall inside chunks.
      await client.regions("transactional").split(["k105", "k106", "k333"]);
      let ingests = 0;
      target.hooks.afterChunkCall = () => {
        if (++ingests % 5 === 0) throw new Error("the response was lost");
      };
      await restoreCluster(env, { ...target, reader }, { regionBytes: 10_000 }, signal);
      assert.ok(ingests > 20);
      assert.deepEqual(await dump(client), pairs);
      await put(client, { k100: "later" });
      assert.deepEqual(await dump(client), { ...pairs, k100: "later" });
    } finally {
      await reader.close();
    }
  },
);

for (const calls of [0, 7]) {
  scenario(
    `a backup goes on with scans if a store cannot pack chunk ${calls + 1}`,
    async ({ start }) => {
      const source = await fill(await start());
      lackChunksAfter(source, calls);
      const { backup, destination } = await source.backUp();
      assert.equal(backup.records, 300);
      const target = await start();
      await target.restore(destination);
      assert.deepEqual(await dump(await target.connect()), pairs);
    },
  );
}

scenario("a restore writes rows into stores that cannot ingest chunks", async ({ start }) => {
  const { destination } = await (await fill(await start())).backUp();
  const target = await start();
  target.hooks.hasChunkCalls = false;
  await target.restore(destination);
  assert.deepEqual(await dump(await target.connect()), pairs);
});

scenario("a restore of several regions at once resumes after any piece", async ({ start }) => {
  const { destination } = await (await fill(await start())).backUp();
  const target = await start();
  const regionBytes = 16_000;
  for (const keys of [1, 100, 200]) {
    const interrupted = target.restore(destination, {
      regionBytes,
      onProgress: ({ phase, done }) => assert.ok(phase !== "writing" || done < keys, "interrupted"),
    });
    await assert.rejects(interrupted, /interrupted/);
  }
  assert.ok((await target.restore(destination, { regionBytes })).resumedKeys > 0);
  assert.deepEqual(await dump(await target.connect()), pairs);
});

scenario("a store ingests only sound chunks, and only during a restore", async ({ env, start }) => {
  const target = await start();
  const { cluster, space } = target.access.txn.commands.scope;
  async function refusal(chunk: Buffer): Promise<string> {
    const backoffer = new Backoffer(env, { forMs: 60_000 });
    const region = await cluster.regions.withKey(Buffer.of(), backoffer);
    const response = await cluster.call(
      space,
      region,
      (store, context) => store.SampanIngestChunk({ context, chunk }),
      backoffer,
    );
    return response?.error ?? assert.fail();
  }
  function framesOf(...names: string[]): Buffer {
    const keys = names.map((name) => Buffer.from(name));
    const items = keys.map((key) =>
      encodeRow({ kind: "transactional", key, value: key, expiresAtS: 0n }),
    );
    return Buffer.concat([encodeBatch(items), encodeEnd(items.length)]);
  }
  assert.match(await refusal(gzipSync(framesOf("early"))), /no unfinished restore/);
  await claimCluster(env, target.access, "20270101T000000Z-0000");
  const sound = framesOf("a", "ab");
  const cut = Array.from(sound.keys(), (length) => sound.subarray(0, length));
  for (const frames of [framesOf("b", "a"), framesOf("a", "a"), framesOf("ab", "a"), ...cut]) {
    assert.match(await refusal(gzipSync(frames)), /does not consist of ascending records/);
  }
  for (const chunk of [gzipSync(sound).subarray(0, -1), gzipSync(Buffer.alloc(5 << 20))]) {
    assert.match(await refusal(chunk), /cannot be decompressed/);
  }
  assert.equal(await refusal(gzipSync(sound)), "");
  await abandonRestore(env, target.access, async () => {});
  assert.match(await refusal(gzipSync(framesOf("late"))), /no unfinished restore/);
  assert.deepEqual(await dump(await target.connect()), { a: "a", ab: "ab" });
});
