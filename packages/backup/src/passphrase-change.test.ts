import assert from "node:assert/strict";
import { test } from "node:test";
import { createBackup } from "./index.ts";
import { createTestEnv, restore, signal } from "./testing/fixtures.ts";
import { createMemoryDestination, createMemorySource } from "./testing/index.ts";

test("a changed passphrase is reported, and the backups with the old one are kept", async () => {
  const env = createTestEnv();
  const destination = createMemoryDestination();
  const contents = { records: { a: "1" }, files: {}, blobs: ["layer"] };
  const source = createMemorySource(contents);
  const backUp = (passphrase: string | null) =>
    createBackup(env, { source, destination }, { passphrase, keep: 1 }, signal);

  const plain = await backUp(null);
  const right = await backUp("right");
  assert.deepEqual([right.warnings, right.deleted], [[], [plain.backup.id]]);

  const mistyped = await backUp("rihgt");
  assert.match(mistyped.warnings[0] ?? "", /passphrase differs from that of the previous backup/);
  const again = await backUp("rihgt");
  assert.deepEqual(again.deleted, [mistyped.backup.id]);
  assert.match(again.warnings.join(), new RegExp(`^kept the backups .*${right.backup.id}`));
  const kept = { id: right.backup.id, passphrase: "right" };
  assert.deepEqual(await restore(destination, kept), contents);

  assert.match((await backUp(null)).warnings.join(), /is encrypted, but no passphrase was given/);
});

test("backups with a mistyped passphrase do not replace good ones once it is corrected", async () => {
  const env = createTestEnv();
  const deps = { source: createMemorySource({}), destination: createMemoryDestination() };
  const backUp = (passphrase: string) => createBackup(env, deps, { passphrase, keep: 2 }, signal);
  const oldest = await backUp("right");
  await backUp("right");
  const mistyped = await backUp("rihgt");
  const corrected = await backUp("right");
  assert.deepEqual([mistyped.deleted, corrected.deleted], [[], [oldest.backup.id]]);
  assert.ok(corrected.warnings.join().includes(`another passphrase (${mistyped.backup.id})`));
});
