import { deepEqual, equal, notEqual } from "node:assert/strict";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { contentBytesMax, PublicContent, recordsMax } from "./public-content.ts";
import { openPublicRecords, readPublicRecords } from "./public-record-files.ts";

const mediaType = "application/vnd.oci.image.manifest.v1+json";
const caller = { registry: "docker.io", repository: "app", credential: "" };
const ages = { maxAgeMs: 10_000, tagMaxAgeMs: 1_000 };
const { env } = createSimulatedWorld(1);

const blob = (text: string) => ({ ...caller, digest: computeDigest(Buffer.from(text)) });
const named = (reference: string) => ({ ...caller, reference, head: false, accept: "" });

/** Records an image whose config is its tag and whose layer is shared. Returns its digest. */
function addImage(records: PublicContent, tag: string, credential = ""): string {
  const [config, layer] = [tag, "shared"].map((text) => {
    records.addBlob(
      { ...blob(text), credential },
      { bytes: text.length, content: Buffer.from(text) },
    );
    return { mediaType: "application/octet-stream", digest: blob(text).digest, size: text.length };
  });
  const content = Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [layer] }),
  );
  const digest = computeDigest(content);
  records.addManifest(
    { ...named(tag), credential },
    { mediaType, digest, content, bytes: content.length },
  );
  return digest;
}

test("a refusal deletes what it may apply to", () => {
  const all = ["tag", "digest", "config", "shared", "other"];
  const cases = [
    [401, "", "v1", ["shared", "other"]],
    [403, "", "digest", ["shared", "other"]],
    [401, "Bearer expired", "v1", all],
    [403, "Bearer good", "v1", ["shared", "other"]],
    [407, "", "v1", all],
    [421, "", "v1", all],
    [404, "", "v1", ["shared", "other"]],
    [404, "", "unknown", all],
    [412, "", "digest", ["shared", "other"]],
    [412, "Bearer good", "unknown", all],
    [412, "", "v1", ["shared", "other"]],
    [410, "", "v1", ["shared", "other"]],
    [451, "", "v1", ["shared", "other"]],
    [429, "", "v1", all],
    [503, "", "v1", all],
  ] as const;
  for (const [status, credential, name, kept] of cases) {
    const records = new PublicContent(env.clock, null, ages);
    const digest = addImage(records, "v1");
    const other = addImage(records, "v2");
    const alias = { registry: "index.docker.io", repository: "library/app", credential };
    records.refused(alias, name === "digest" ? digest : name, {
      status,
      challenge: null,
      message: "",
    });
    const found = [
      records.findManifest(named("v1")),
      records.findManifest(named(digest)),
      records.findBlob(blob("v1")),
      records.findBlob(blob("shared")),
      records.findManifest(named(other)),
    ];
    deepEqual(
      all.filter((_, at) => found[at] !== null),
      kept,
      `${status} for ${name}`,
    );
  }
});

test("a client with credentials adds no record, but shows that a tag has moved", () => {
  const records = new PublicContent(env.clock, null, ages);
  equal(records.findManifest(named(addImage(records, "secret", "Bearer good"))), null);
  equal(records.findBlob(blob("secret")), null);
  addImage(records, "v1");
  const moved = { mediaType, digest: blob("new").digest, bytes: 3, content: null };
  records.addManifest({ ...named("v1"), credential: "Bearer good" }, moved);
  equal(records.findManifest(named("v1")), null);
});

test("tags and digests expire separately, and a tag respects Accept", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const records = new PublicContent(clock, null, ages);
  const digest = addImage(records, "v1");
  equal(records.findManifest({ ...named("v1"), accept: `a/b, ${mediaType};q=1` })?.digest, digest);
  equal(records.findManifest({ ...named("v1"), accept: "a/b" }), null);
  await world.drive(clock.sleep(1_000));
  equal(records.findManifest(named("v1")), null);
  equal(records.findManifest(named(digest))?.digest, digest);
  await world.drive(clock.sleep(9_000));
  equal(records.findManifest(named(digest)), null);
});

test("the oldest records are evicted beyond the limits on count and size", () => {
  for (const [count, content] of [
    [recordsMax, null],
    [4, new Uint8Array(contentBytesMax / 4)],
  ] as const) {
    const records = new PublicContent(env.clock, null, ages);
    for (let at = 0; at <= count; at++) records.addBlob(blob(`${at}`), { bytes: 1, content });
    equal(records.findBlob(blob("0")), null);
    notEqual(records.findBlob(blob("1")), null);
  }
});

test("records and deletions survive a restart, and damaged files are dropped", async (context) => {
  const cache = await mkdtemp(join(tmpdir(), "sampan-public-"));
  context.after(() => rm(cache, { recursive: true, maxRetries: 5 }));
  const open = async (options: { maxAgeMs: number | null; tagMaxAgeMs: number }) => {
    const files = await openPublicRecords(env.log, cache);
    return { files, records: new PublicContent(env.clock, files, options) };
  };
  const first = await open(ages);
  const digest = addImage(first.records, "v1");
  addImage(first.records, "v2");
  first.records.addBlob(blob("wrong"), { bytes: 5, content: Buffer.from("other") });
  await first.files.flush();
  first.records.refused(caller, "v2", { status: 404, challenge: null, message: "" });
  await first.files.flush();
  await writeFile(join(cache, "public", "torn"), '{"type":');

  const { records } = await open(ages);
  equal(records.findManifest(named("v1"))?.digest, digest);
  equal(records.findManifest(named("v2")), null);
  equal(records.findBlob(blob("wrong")), null);
  equal((await readdir(join(cache, "public"))).length, 4);

  await (await open({ ...ages, maxAgeMs: null })).files.flush();
  deepEqual(await readPublicRecords(cache), []);
});
