// Backups of a real registry that loses blobs or its metadata.

import assert from "node:assert/strict";
import { readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import test from "node:test";
import { setTimeout } from "node:timers/promises";
import { computeDigest } from "@sampan/oci/model";
import { createDirectory, run, up } from "../testing/running-server.ts";

const withoutLogin = { SAMPAN_AUTH: "none", SAMPAN_SUPERNODE_LISTEN: "off" };
const digestOf = (content: string) => computeDigest(Buffer.from(content));
const sampan = (url: string, ...words: string[]) =>
  run(words, { environment: { SAMPAN_URL: url } });

async function isServed(url: string, content: string): Promise<boolean> {
  return (await fetch(`${url}/v2/library/app/blobs/${digestOf(content)}`, { method: "HEAD" })).ok;
}

/** Returns the blob's file. */
async function push(url: string, data: string, content: string): Promise<string> {
  const path = `/v2/library/app/blobs/uploads/?digest=${digestOf(content)}`;
  assert.equal((await fetch(url + path, { method: "POST", body: content })).status, 201);
  for (const name of await readdir(join(data, "blobs"), { recursive: true })) {
    const file = join(data, "blobs", name);
    if (/^\w\w\/./.test(name) && (await readFile(file, "utf8")) === content) return file;
  }
  assert.fail("the blob has no file");
}

test("a backup marks and reports damage, and a restore clears the marks of what it has", async (t) => {
  const root = await createDirectory(t);
  const [data, backups, copy] = [join(root, "data"), join(root, "backups"), join(root, "copy")];
  const { url } = await up(t, data, withoutLogin);
  await push(url, data, "intact");
  const saved = await push(url, data, "saved");
  await sampan(url, "backup", "create", backups);
  await writeFile(saved, "SAVED");
  await sampan(url, "store", "check");
  await writeFile(await push(url, data, "altered"), "ALTERED");
  await rm(await push(url, data, "lost"));

  const created = await sampan(url, "backup", "create", backups, "--keep", "1");
  assert.equal(created.code, 6, created.err);
  assert.match(created.err, /lacks 2 lost blobs/);
  assert.deepEqual([await isServed(url, "saved"), await isServed(url, "altered")], [false, false]);
  assert.match((await sampan(url, "backup", "list", backups)).out, /complete.*\n.*missing-blobs/);
  assert.equal((await sampan(url, "backup", "create", backups, "--allow-missing-blobs")).code, 0);

  assert.equal((await run(["backup", "restore", backups, "--data", copy], {})).code, 0);
  assert.equal(await isServed((await up(t, copy, withoutLogin)).url, "saved"), true);
});

test("damaged blobs are repaired from the destination of scheduled backups", async (t) => {
  const root = await createDirectory(t);
  const [data, backups] = [join(root, "data"), join(root, "backups")];
  const original = await up(t, data, withoutLogin);
  const altered = await push(original.url, data, "altered");
  const lost = await push(original.url, data, "lost");
  await sampan(original.url, "backup", "create", backups);
  await original.stop();
  await writeFile(altered, "ALTERED");
  await rm(lost);
  const { url } = await up(t, data, { ...withoutLogin, SAMPAN_BACKUP_TO: backups });
  for (const content of ["altered", "lost"]) {
    const pull = () => fetch(`${url}/v2/library/app/blobs/${digestOf(content)}`);
    while ((await (await pull()).text()) !== content) await setTimeout(100, null, t);
  }
  assert.equal((await sampan(url, "store", "check")).code, 0);
});

test("the metadata is restored onto the existing blobs", async (t) => {
  const root = await createDirectory(t);
  const [data, backups] = [join(root, "data"), join(root, "backups")];
  const restore = (to: string) =>
    run(["backup", "restore", backups, "--data", to, "--metadata-only"], {});
  const original = await up(t, data, withoutLogin);
  const [kept, gone] = [
    await push(original.url, data, "kept"),
    await push(original.url, data, "gone"),
  ];
  await sampan(original.url, "backup", "create", backups);
  const newer = await push(original.url, data, "newer");
  await original.stop();
  assert.match((await restore(join(root, "other"))).err, /the blob store is empty/);
  assert.match((await restore(data)).err, /is not empty/);

  await rm(join(data, "kv"), { recursive: true });
  await rm(gone);
  const { mtimeMs } = await stat(kept);
  const restored = await restore(data);
  assert.match(restored.out, /sampan store rebuild --data/, restored.err);
  assert.equal((await stat(kept)).mtimeMs, mtimeMs);
  const { url } = await up(t, data, withoutLogin);
  assert.deepEqual([await isServed(url, "kept"), await isServed(url, "gone")], [true, true]);
  assert.match((await sampan(url, "doctor", "--json")).out, /was restored from the backup/);
  assert.equal(await readFile(newer, "utf8"), "newer");
});

test("verify takes BR's form of a directory, and does not print the keys in its S3 URL", async (t) => {
  const root = await createDirectory(t);
  await writeFile(join(root, "backupmeta"), "not a protocol buffer");
  const damaged = await run(["backup", "verify", `local://${root}`], {});
  assert.equal(damaged.code, 1);
  assert.match(damaged.err, /backupmeta is missing or damaged/);
  const url = "s3://backups/log?endpoint=http://127.0.0.1:9&secret-access-key=SECRET";
  const { err } = await run(["backup", "verify", url], {});
  assert.match(err, /--backup-s3-endpoint/);
  assert.doesNotMatch(err, /SECRET/);
});

test("a backup whose master key is gone is not good, and displaces no other", async (t) => {
  const root = await createDirectory(t);
  const [backups, keys] = [join(root, "backups"), join(root, "keys")];
  const [first, second] = [digestOf("first").slice(7), digestOf("second").slice(7)];
  await writeFile(keys, first);
  const { url } = await up(t, join(root, "data"), {
    ...withoutLogin,
    SAMPAN_MASTER_KEY_FILE: keys,
  });
  const backup = (verb: string, ...flags: string[]) =>
    sampan(url, "backup", verb, backups, ...flags);
  await backup("create");
  assert.equal((await backup("verify", "--master-key-file", keys)).code, 0);
  assert.match((await backup("verify")).err, /needs the master key k\w+; to check/);

  await writeFile(keys, second);
  assert.equal((await backup("verify", "--master-key-file", keys)).code, 1);
  assert.equal((await backup("create", "--keep", "1")).code, 1);
  assert.match((await backup("list", "-q")).out, /^\S+\n\S+\n$/);

  const rotated = await sampan(url, "keys", "rotate", "master", "--yes");
  assert.equal(rotated.code, 0, rotated.err);
  assert.match((await sampan(url, "doctor")).out, /ERROR backup-key-missing/);
  assert.match((await backup("create")).err, /lacks the keys of older backups/);
  assert.doesNotMatch((await sampan(url, "doctor")).out, /backup-key-missing/);
});
