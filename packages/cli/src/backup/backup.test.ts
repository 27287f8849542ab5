// Runs the backup commands and the schedule against a real registry.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createDirectory, run, up } from "../testing/running-server.ts";

const withoutLogin = { SAMPAN_AUTH: "none", SAMPAN_SUPERNODE_LISTEN: "off" };

async function pushBlob(url: string, content: string): Promise<string> {
  const hex = createHash("sha256").update(content).digest("hex");
  const path = `/v2/library/app/blobs/uploads/?digest=sha256:${hex}`;
  assert.equal((await fetch(url + path, { method: "POST", body: content })).status, 201);
  return hex;
}

test("create, list, verify and delete", async (context) => {
  const root = await createDirectory(context);
  const { url } = await up(context, join(root, "data"), withoutLogin);
  const backups = join(root, "backups");
  const backup = (...words: string[]) =>
    run(["backup", ...words], { environment: { SAMPAN_URL: url } });
  const json = async (...words: string[]) => JSON.parse((await backup(...words, "--json")).out);
  const secret = ["--backup-passphrase-file", join(root, "passphrase")];
  await writeFile(join(root, "passphrase"), "a long passphrase\r\n");

  const hex = await pushBlob(url, "first");
  const plain = await backup("create", backups);
  assert.match(plain.out, /^created backup .*copied +1, 5 B/s);
  assert.match(plain.err, /not encrypted/);
  await pushBlob(url, "second");
  const second = await json("create", backups, "--keep", "1", ...secret);
  assert.deepEqual([second.encrypted, second.blobs, second.copiedBlobs], [true, 2, 1]);
  assert.equal((await backup("list", backups, "--quiet")).out, `${second.id}\n`);
  assert.match((await backup("list", backups)).out, /complete .* yes +2 /);

  assert.equal((await json("verify", backups, ...secret)).authenticated, true);
  await writeFile(join(backups, "blobs/sha256", hex.slice(0, 2), hex), "FIRST");
  const damaged = await backup("verify", backups);
  assert.equal(damaged.code, 1);
  assert.match(damaged.out, new RegExp(`${hex}.*does not match`));

  assert.equal((await json("delete", backups, second.id)).removedBlobs, 2);
  assert.deepEqual(await json("list", backups), []);

  for (const [words, says] of [
    [[join(root, "data/backups")], /inside the data directory/],
    [[backups, "--passphrase", "hunter22"], /other users can read the command line/],
    [[backups, "--keep", "0"], /is below 1/],
    [[backups, "--backup-s3-region", "eu"], /no effect for a directory/],
    [["s3:/bucket"], /not a supported URL/],
  ] as const) {
    const refused = await backup("create", ...words);
    assert.equal(refused.code, 2);
    assert.match(refused.err, says);
  }
});

test("mistakes in a restore name their remedy, and its report asks for a login", async (context) => {
  const root = await createDirectory(context);
  const { url } = await up(context, join(root, "data"), withoutLogin);
  const backups = join(root, "backups");
  const environment = { SAMPAN_URL: url, SAMPAN_BACKUP_PASSPHRASE: "a long passphrase" };
  const id = (await run(["backup", "create", backups, "--quiet"], { environment })).out.trim();
  const restore = (source: string) => ["backup", "restore", source, "--data", join(root, "drill")];

  for (const [source, says] of [
    [backups, /is encrypted; give its passphrase with --backup-passphrase-file/],
    [join(backups, "backups", id), /select this backup with --backup/],
    [join(backups, "sampan-backup.json"), /part of the path is a file/],
  ] as const) {
    const refused = await run(restore(source), {});
    assert.equal(refused.code, 1);
    assert.match(refused.err, says);
  }
  const restored = await run(restore(backups), { environment });
  assert.match(restored.out, / up --data .*other ports.* login URL.* store check/s);
});

test("the registry's exported storage variables do not apply to backups", async (context) => {
  const environment = { SAMPAN_S3_ENDPOINT: "http://127.0.0.1:1", SAMPAN_STORE_PASSWORD: "secret" };
  const listed = await run(["backup", "list", await createDirectory(context)], { environment });
  assert.equal(listed.code, 0, listed.err);
  // The missing file stops the command before any request, should the refusal be absent.
  const absent = ["--backup-passphrase-file", join(await createDirectory(context), "absent")];
  const refused = await run(["backup", "verify", "s3://backups", ...absent], { environment });
  assert.equal(refused.code, 2);
  assert.match(refused.err, /SAMPAN_S3_ENDPOINT applies to .* set SAMPAN_BACKUP_S3_ENDPOINT/);
});

test("a registry validates its schedule and makes the first backup at once", async (context) => {
  const root = await createDirectory(context);
  const settings = { ...withoutLogin, SAMPAN_BACKUP_TO: join(root, "backups") };
  const start = (more: Readonly<Record<string, string>>) =>
    up(context, join(root, "data"), { ...settings, ...more });
  await assert.rejects(start({ SAMPAN_BACKUP_SCHEDULE: "0 0 30 2 *" }), /no date matches it/);
  await assert.rejects(start({ SAMPAN_BACKUP_TO: join(root, "data/b") }), /inside the data dir/);

  const { terminal } = await start({ SAMPAN_BACKUP_PASSPHRASE: "a long passphrase" });
  while (!/scheduled backup (finished|failed)/.test(terminal.logs())) await sleep(20);
  assert.doesNotMatch(terminal.logs(), /a long passphrase|scheduled backup failed/);
  const listed = await run(["backup", "list", settings.SAMPAN_BACKUP_TO, "--json"], {});
  assert.equal(JSON.parse(listed.out)[0].encrypted, true);
});
