import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readBackupFiles } from "./backup-files.ts";

test("a backup has the cluster's keys and evictions, but no temporary files", async (context) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-backup-files-"));
  context.after(() => rm(root, { recursive: true }));
  const cluster = join(root, "cluster");
  assert.deepEqual(await readBackupFiles({ cluster }), []);
  await mkdir(cluster);
  const names = [
    "0a.evicted",
    "authority.crt",
    "join.key",
    "lineage.key",
    "next.key",
    "nodes.json",
  ];
  for (const name of [...names, "join.key.new"]) await writeFile(join(cluster, name), name);
  assert.deepEqual(
    await readBackupFiles({ cluster }),
    names.map((name) => ({
      type: "file",
      path: `cluster/${name}`,
      content: Buffer.from(name === "0a.evicted" ? "" : name),
    })),
  );
});
