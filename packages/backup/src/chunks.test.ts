import assert from "node:assert/strict";
import { test } from "node:test";
import { verifyBackup } from "./index.ts";
import { manifestPath } from "./layout.ts";
import { backUp, createTestEnv, restore, signal } from "./testing/fixtures.ts";
import { createMemoryDestination, createMemorySource } from "./testing/index.ts";

/** Each record is a chunk. The manifest lists two, and a part has three. */
async function setUp(count: number, passphrase: string | null = null) {
  const records = Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, `${at}`]));
  const destination = createMemoryDestination();
  const options = { passphrase, chunkBytes: 1, grouping: { listedChunksMax: 2, partChunksMax: 3 } };
  const { backup } = await backUp(createMemorySource({ records }), destination, options);
  return { records, destination, backup };
}

test("the manifest has one entry for a part, and has format 2 only if there are parts", async () => {
  for (const [count, entries, version] of [
    [2, 2, 1],
    [3, 3, 2],
    [5, 3, 2],
    [6, 4, 2],
    [32, 12, 2],
  ] as const) {
    const { records, destination, backup } = await setUp(count);
    const [line = ""] = String(destination.files.get(manifestPath(backup.id))).split("\n");
    const manifest = JSON.parse(line);
    assert.deepEqual([manifest.recordChunks.length, manifest.version], [entries, version]);
    assert.deepEqual(Object.entries((await restore(destination)).records), Object.entries(records));
    const stored = [...destination.files].filter(([path]) => path.includes("records"));
    assert.equal(backup.metadataBytes, Buffer.concat(stored.map(([, bytes]) => bytes)).length);
  }
});

test("a damaged index fails a restore, and a verification goes on to decrypt the later parts", async () => {
  const options = { passphrase: "secret" };
  const { destination, backup } = await setUp(12, options.passphrase);
  const { files } = destination;
  const parts = `backups/${backup.id}/parts`;
  files.set(
    `${parts}/000001/records.json`,
    files.get(`${parts}/000002/records.json`) ?? assert.fail(),
  );
  files.delete(`${parts}/000002/records.json`);
  files.delete(`${parts}/000003/records-000010`);
  await assert.rejects(restore(destination, options), /000001\/records.json .* does not match/);
  const { problems } = await verifyBackup(createTestEnv(), destination, options, signal);
  assert.deepEqual(
    problems.map((problem) => problem.slice(parts.length).split(" ")[0]),
    ["/000001/records.json", "/000002/records.json", "/000003/records-000010"],
  );
});
