import assert from "node:assert/strict";
import { test } from "node:test";
import { createBackup, createLookup } from "@sampan/backup";
import { createMemoryDestination, createMemorySource } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { live } from "../../base/meta/record-state.ts";
import { manifestContents } from "../../content/manifests/content-records.ts";
import { createBackupRepairSource } from "./repair-source.ts";

test("an older backup supplies a blob, and a manifest from its records", async () => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const { signal } = new AbortController();
  const older = createMemorySource({ blobs: ["layer"] });
  const bytes = Buffer.from("manifest");
  const value = manifestContents.encode({ state: live, content: { type: "inline", bytes } });
  older.items.push({ type: "record", key: manifestContents.key(computeDigest(bytes)), value });
  const destination = createMemoryDestination();
  for (const source of [older, createMemorySource()])
    await createBackup(env, { source, destination }, {}, signal);
  const { candidates } = createBackupRepairSource({
    openLookup: async () => createLookup(env, destination, null),
    readFiles: async () => [],
    blobLocation: null,
  });
  async function find(kind: "blob" | "manifest", text: string): Promise<string> {
    const digest = computeDigest(Buffer.from(text));
    const wanted = { kind, digest, bytes: null, location: null, repositories: [] };
    const chunks: Uint8Array[] = [];
    for await (const { open } of candidates(wanted, signal)) {
      for await (const chunk of (await open()) ?? []) chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }
  assert.equal(await find("blob", "layer"), "layer");
  assert.equal(await find("manifest", "manifest"), "manifest");
  assert.equal(await find("manifest", "unknown"), "");
});
