import assert from "node:assert/strict";
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import test from "node:test";
import {
  backupLocation,
  checkBackupDestination,
  formatBackupLocation,
  readBackupAccess,
} from "./backup.ts";
import { type Config, readFlags, resolveConfig } from "./config.ts";

function configOf(flags: Readonly<Record<string, string>>): Config {
  const resolved = resolveConfig([readFlags(flags)]);
  assert.ok(resolved.ok);
  return resolved.value.config;
}

test("a location is accepted as people write it", () => {
  for (const [text, expected] of [
    ["/mnt/backups/", "/mnt/backups"],
    [" backups\r\n", resolve("backups")],
    ["~/backups", join(homedir(), "backups")],
    ["file:///mnt/my%20backups", "/mnt/my backups"],
    ["s3://bucket", "s3://bucket/"],
    ["S3://bucket/a/b/", "s3://bucket/a/b/"],
  ] as const) {
    const parsed = backupLocation.parse(text);
    assert.equal(parsed.ok && formatBackupLocation(parsed.value), expected);
  }
});

test("a mistyped URL does not become a directory", () => {
  const urls = [
    "s3:/bucket",
    "s3:bucket",
    "s3://B",
    "gs://bucket",
    "me@host:backups",
    "file://h/x",
  ];
  for (const text of ["", "file:///a#b", ...urls]) assert.ok(!backupLocation.parse(text).ok, text);
});

test("the backups' bucket has its own endpoint, keys and encryption", async () => {
  const blobs = { blobs: "s3://images", s3Endpoint: "http://a.test", s3AccessKey: "a" };
  const flags = {
    ...blobs,
    s3SecretKey: "a",
    s3KmsKeyId: "a",
    backupS3AccessKey: "b",
    backupS3KmsKeyId: "b",
  };
  const location = { bucket: "backups", prefix: "" };
  const half = await readBackupAccess(configOf(flags), location);
  assert.match(half.ok ? "" : half.error, /set SAMPAN_BACKUP_S3_SECRET_KEY/);
  const access = await readBackupAccess(configOf({ ...flags, backupS3SecretKey: "c" }), location);
  const credentials = { accessKeyId: "b", secretAccessKey: "c" };
  const encryption = { type: "sse-kms", keyId: "b" };
  assert.deepEqual(access.ok && access.value.destination, {
    s3: { ...location, region: null, endpoint: null, pathStyle: false, credentials, encryption },
  });
});

test("a destination must not overlap the blobs", async () => {
  const isRefused = async (prefix: string, flags = {}) => {
    const config = configOf({ blobs: "s3://bucket/images", ...flags });
    return (await checkBackupDestination(config, { bucket: "bucket", prefix })) !== null;
  };
  for (const prefix of ["", "images/", "images/backups/"]) assert.ok(await isRefused(prefix));
  assert.ok(!(await isRefused("images-backups/")));
  assert.ok(!(await isRefused("images/", { backupS3Endpoint: "https://other.test" })));
});

test("a destination must not be in a data directory, also through a link", async (context) => {
  const root = await realpath(await mkdtemp(join(tmpdir(), "sampan-backup-")));
  context.after(() => rm(root, { recursive: true }));
  await mkdir(join(root, "data/blobs"), { recursive: true });
  await writeFile(join(root, "data/FORMAT"), '{"format":"sampan-data","version":1}');
  await symlink(join(root, "data/blobs"), join(root, "link"));
  const check = (path: string) =>
    checkBackupDestination(configOf({}), { directory: join(root, path) });
  for (const path of ["data", "data/a/b", "link/new"]) {
    assert.match((await check(path)) ?? "", /inside the data directory/);
  }
  assert.equal(await check("data-backups"), null);
});
