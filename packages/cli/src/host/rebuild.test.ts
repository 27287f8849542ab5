import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { cp, mkdir, readdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

const environment = { SAMPAN_SUPERNODE_LISTEN: "127.0.0.1:0", SAMPAN_ADMIN_PASSWORD: password };
const authorization = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
const headers = { authorization, "content-type": mediaTypes.ociManifest };

const rebuild = (data: string, ...flags: string[]) =>
  run(["store", "rebuild", "--data", data, ...flags], { environment });

function imageOf(tag: string) {
  const blob = JSON.stringify({ tag });
  const digest = computeDigest(Buffer.from(blob));
  const config = { mediaType: mediaTypes.ociConfig, digest, size: blob.length };
  // A large manifest is stored as a blob.
  const annotations = { note: "é".repeat(tag === "large" ? 150_000 : 1) };
  return {
    blob,
    digest,
    manifest: JSON.stringify({ schemaVersion: 2, config, layers: [], annotations }),
  };
}

async function push(t: TestContext, data: string, tag: string): Promise<void> {
  const { url, stop } = await up(t, data, environment);
  const { blob, digest, manifest } = imageOf(tag);
  await fetch(`${url}/v2/library/app/blobs/uploads/?digest=${digest}`, {
    method: "POST",
    headers,
    body: blob,
  });
  const put = await fetch(`${url}/v2/library/app/manifests/${tag}`, {
    method: "PUT",
    headers,
    body: manifest,
  });
  assert.equal(put.status, 201);
  await stop();
}

async function rebuildAndPull(t: TestContext, data: string, addedTags: number): Promise<string> {
  const result = await rebuild(data, "--yes", "--json");
  assert.equal(result.code, 0, result.err);
  assert.equal(JSON.parse(result.out).added.tags, addedTags);
  const { url } = await up(t, data, environment);
  const get = async (path: string) =>
    (await fetch(`${url}/v2/library/app/${path}`, { headers })).text();
  for (const tag of ["small", "large"]) {
    const { blob, digest, manifest } = imageOf(tag);
    assert.equal(await get(`manifests/${tag}`), manifest);
    assert.equal(await get(`blobs/${digest}`), blob);
  }
  return url;
}

test("sampan store rebuild", async (t) => {
  const root = await createDirectory(t);
  const at = (name: string): string => join(root, name);
  const copy = (from: string, to: string) => cp(at(from), at(to), { recursive: true });
  const data = at("data");
  await push(t, data, "small");
  await copy("data/kv", "older-kv");
  await push(t, data, "large");
  await rm(at("data/kv"), { recursive: true });

  await t.test("is named by a start without metadata", async (t) => {
    await assert.rejects(up(t, data, environment), /kv is missing.*sampan store rebuild/);
    await copy("data", "emptied");
    await mkdir(at("emptied/kv"));
    await assert.rejects(up(t, at("emptied"), environment), /sampan store rebuild/);
  });

  await t.test("changes nothing in a dry run, unconfirmed or without a journal", async () => {
    assert.match((await rebuild(data, "--dry-run")).out, /Would add:.*tags +2\n/s);
    assert.match((await rebuild(data)).err, /Pass --yes/);
    assert.match((await rebuild(at("typo"), "--yes")).err, /has no journal/);
    assert.deepEqual([at("data/kv"), at("typo")].filter(existsSync), []);
  });

  await t.test("says that rules wait if the journal does not show that it has labels", async () => {
    const warning = /Labels are unknown.*rules wait/s;
    assert.doesNotMatch((await rebuild(data, "--dry-run")).out, warning);
    await copy("data/blobs", "unlabelled/blobs");
    const journal = at("unlabelled/blobs/sampan.journal");
    for (const name of await readdir(journal))
      if (name.endsWith(".index.gz")) await rm(join(journal, name));
    assert.match((await rebuild(at("unlabelled"), "--dry-run")).out, warning);
  });

  await t.test("needs only blobs/", async (t) => {
    await copy("data/blobs", "new/blobs");
    await rebuildAndPull(t, at("new"), 2);
  });

  await t.test("adds to older metadata", async (t) => {
    await copy("data", "older");
    await copy("older-kv", "older/kv");
    await rebuildAndPull(t, at("older"), 1);
  });

  await t.test(
    "makes projects private, keeps blobs, and refuses a running registry's",
    async (t) => {
      const url = await rebuildAndPull(t, data, 2);
      assert.equal((await fetch(`${url}/v2/library/app/manifests/small`)).status, 401);
      const doctor = await run(["doctor"], {
        environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: password },
      });
      assert.match(doctor.out, /accept-loss/);
      await mkdir(at("linked"));
      await symlink(at("data/blobs"), at("linked/blobs"));
      for (const path of [data, at("linked")])
        assert.match((await rebuild(path, "--yes")).err, /is in use/);
    },
  );
});
