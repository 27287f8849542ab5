import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { IoError } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { chunkBytesMax } from "./chunks.ts";
import { deriveKeys } from "./encryption.ts";
import { listBackups, openBackup, verifyBackup } from "./index.ts";
import { blobPath, manifestPath, markerPath } from "./layout.ts";
import { encodeManifest, type Manifest, readManifest } from "./manifest.ts";
import { backUp, createTestEnv, digestOf, restore, signal } from "./testing/fixtures.ts";
import { createMemoryDestination, createMemorySource } from "./testing/index.ts";

const env = createTestEnv();
const contents = {
  records: { first: "secret 1", other: "secret 2" },
  files: { "cluster/key": "secret 3" },
  blobs: ["layer", "config"],
};

/** Makes a backup with one item in each chunk. */
async function setUp(passphrase: string | null = null) {
  const destination = createMemoryDestination();
  const options = { passphrase, chunkBytes: 1 };
  const { id } = (await backUp(createMemorySource(contents), destination, options)).backup;
  const { files } = destination;
  const stored = await readManifest(destination, id);
  assert.ok(stored !== null);
  return {
    destination,
    files,
    id,
    manifest: stored.manifest,
    get: (path: string): Buffer => files.get(path) ?? assert.fail(`${path} is missing`),
    chunk: (number: number): string => `backups/${id}/records-00000${number}`,
    verify: () => verifyBackup(env, destination, {}, signal),
    /** Changes the manifest and corrects its hash. */
    rewrite: (changes: Partial<Manifest> & { version?: number }) =>
      files.set(manifestPath(id), encodeManifest({ ...stored.manifest, ...changes }, null)),
  };
}

test("any chunk or blob that is missing, truncated, extended or altered is named", async () => {
  const { destination, files, get, verify } = await setUp();
  const paths = [...files.keys()].filter((path) => /-\d{6}$|^blobs/.test(path));
  assert.equal(paths.length, 7);
  for (const path of paths) {
    const good = get(path);
    const altered = Buffer.from(good).fill("?", 3, 5);
    for (const bad of [null, good.subarray(0, -1), Buffer.concat([good, good]), altered]) {
      if (bad === null) files.delete(path);
      else files.set(path, bad);
      const name = new RegExp(path.split("/").at(-1) ?? "");
      await assert.rejects(restore(destination), name);
      const { problems } = await verify();
      assert.equal(problems.length, 1);
      assert.match(problems.join(), name);
    }
    files.set(path, good);
  }
  assert.deepEqual(await restore(destination), contents);
});

test("verification lists reordered chunks, another backup's chunk and a missing blob", async () => {
  const { destination, files, get, chunk, verify } = await setUp();
  const first = get(chunk(1));
  files.set(chunk(1), get(chunk(2))).set(chunk(2), first);
  const other = createMemoryDestination();
  const { id } = (await backUp(createMemorySource({ files: { key: "x" } }), other)).backup;
  files.set(chunk(3), other.files.get(`backups/${id}/records-000001`) ?? assert.fail());
  files.delete(blobPath(digestOf("layer")));
  assert.equal((await verify()).problemCount, 4);
  await assert.rejects(restore(destination), { code: "corrupt" });
});

test("a reader never yields the whole of a damaged blob, and has it repaired", async () => {
  const { destination, files } = await setUp();
  files.set(blobPath(digestOf("layer")), Buffer.from("LAYER"));
  files.set(blobPath(digestOf("config")), Buffer.from("con"));
  const reader = await openBackup(env, destination, {}, signal);
  const present: boolean[] = [];
  for await (const blob of reader.blobs()) present.push(await reader.hasBlob(blob));
  assert.deepEqual(present, [true, false]);
  const layer = { type: "blob", digest: digestOf("layer"), bytes: 5, location: "a" } as const;
  const pieces = (await reader.readBlob(layer))[Symbol.asyncIterator]();
  await assert.rejects(pieces.next(), { code: "corrupt" });
  await reader.close();
  assert.equal((await backUp(createMemorySource(contents), destination)).copiedBlobs, 2);
  assert.deepEqual(await restore(destination, { id: reader.backup.id }), contents);
});

test("a damaged manifest is listed as unreadable, and no older backup is used instead", async () => {
  const { destination, files, get, id: olderId } = await setUp();
  const { id } = (await backUp(createMemorySource(contents), destination)).backup;
  const good = get(manifestPath(id));
  const altered = Buffer.from(String(good).replace('"records":2', '"records":1'));
  for (const bad of [altered, good.subarray(0, -9), Buffer.alloc(0), get(manifestPath(olderId))]) {
    files.set(manifestPath(id), bad);
    await assert.rejects(restore(destination), { code: "corrupt", message: /the manifest of/ });
    assert.equal((await listBackups(destination))[1]?.status, "unreadable");
  }
});

test("a newer format is refused, in the manifest and in the marker", async () => {
  const { destination, files, rewrite } = await setUp();
  const newer = {
    code: "newer-format",
    message: /format 3, but this version supports \d; upgrade/,
  };
  rewrite({ version: 3 });
  await assert.rejects(restore(destination), newer);
  files.set(markerPath, Buffer.from('{"format":"sampan-backup","version":3}'));
  await assert.rejects(listBackups(destination), newer);
  await assert.rejects(backUp(createMemorySource(), destination), newer);
});

test("a chunk can neither be larger than the limit nor expand beyond it", async () => {
  const { destination, files, chunk, rewrite } = await setUp();
  const stored = gzipSync(Buffer.alloc(chunkBytesMax + 1), { level: 1 });
  files.set(chunk(1), stored);
  rewrite({ recordChunks: [{ bytes: stored.length, digest: computeDigest(stored) }] });
  await assert.rejects(restore(destination), /cannot be decoded .*larger than 20971520 bytes/);
  rewrite({ recordChunks: [{ bytes: chunkBytesMax + 1, digest: computeDigest(stored) }] });
  await assert.rejects(restore(destination), /is malformed/);
});

test("a passphrase hides the records and detects a manifest with a corrected hash", async () => {
  const passphrase = "caf\u00e9";
  const { destination, files, id, get, chunk, manifest, rewrite, verify } = await setUp(passphrase);
  assert.notEqual(get(chunk(1)).toString("hex", 0, 3), "1f8b08");
  assert.deepEqual(await restore(destination, { passphrase: "cafe\u0301" }), contents);
  await assert.rejects(restore(destination), /is encrypted; give its passphrase/);
  await assert.rejects(restore(destination, { passphrase: "cafe" }), /the passphrase is wrong/);
  await assert.rejects(restore(destination, { passphrase: "" }), /is empty/);
  const { problemCount, authenticated } = await verify();
  assert.deepEqual({ problemCount, authenticated }, { problemCount: 0, authenticated: false });

  const { hmac } = JSON.parse(String(get(manifestPath(id))).split("\n")[1] ?? "");
  rewrite({ recordChunks: manifest.recordChunks.slice(0, 1) });
  const forged = String(get(manifestPath(id))).replace('"hmac":null', `"hmac":"${hmac}"`);
  files.set(manifestPath(id), Buffer.from(forged));
  await assert.rejects(restore(destination, { passphrase }), /altered after it was signed/);
  rewrite({ encryption: null, recordChunks: [] });
  await assert.rejects(restore(destination, { passphrase }), /is not encrypted/);
  await assert.rejects(verifyBackup(env, destination, { passphrase }, signal), /is not encrypted/);
});

test("a chunk decrypts only in its own position", async () => {
  const keys = await deriveKeys("passphrase", Buffer.from("salt"));
  assert.throws(() => keys.decrypt(2, keys.encrypt(1, Buffer.from("a"))), /authenticate/);
});

test("a read-only destination can be verified and restored", async () => {
  const { destination, files, verify } = await setUp();
  destination.beforeChange = () => Promise.reject(new IoError("io", "read-only"));
  assert.deepEqual(await restore(destination), contents);
  files.set(blobPath(digestOf("layer")), Buffer.from("LAYER"));
  assert.match((await verify()).problems.join(), /remove blobs\/sha256\/\w+\/\w+, so that/);
});

// The fixture is never regenerated: it stands for the backups that people already have.
test("backups in format 1 stay readable", async () => {
  const fixture = await readFile(new URL("../src/testdata/format-1.json", import.meta.url), "utf8");
  const destination = createMemoryDestination();
  for (const [path, base64] of Object.entries<string>(JSON.parse(fixture))) {
    destination.files.set(path, Buffer.from(base64, "base64"));
  }
  const [plain] = await listBackups(destination);
  assert.deepEqual(await restore(destination, { id: plain?.id ?? assert.fail() }), contents);
  assert.deepEqual(await restore(destination, { passphrase: "format 1" }), contents);
  assert.equal((await backUp(createMemorySource(contents), destination)).copiedBlobs, 0);
});
