// The conformance suite for sources: the in-memory one and a registry over HTTP.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest, type Digest, digestHex, pieceRange } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import { createMemorySource, type MemorySource } from "./memory-source.ts";
import type { Source } from "./source.ts";

/** `open` returns a source that serves the content of `held`, and its registry name. */
export function sourceConformance(
  name: string,
  open: (
    held: MemorySource,
  ) => Promise<{ source: Source; registry: string; close(): Promise<void> }>,
): void {
  const content = createSimulatedRandom(1, "blob").bytes(300_000);
  const signal = new AbortController().signal;

  const check = (what: string, body: (given: Given) => Promise<void>): void => {
    test(`${name}: ${what}`, async () => {
      const held = createMemorySource();
      const digest = held.putBlob("team/app", content);
      const { source, registry, close } = await open(held);
      const wanted = { registry, repository: "team/app", digest, credential: "Bearer good" };
      try {
        await body({ held, source, wanted });
      } finally {
        await close();
      }
    });
  };

  check("a blob is found and read, whole and in part", async ({ source, wanted }) => {
    const found = await source.find(wanted, signal);
    ok(found.ok);
    equal(found.value.bytes, content.length);
    for (const [start, end] of [
      [0, content.length],
      [100_001, 200_002],
      [299_999, 300_000],
    ] as const) {
      const read = await source.read(wanted, { start, end }, signal);
      ok(read.ok);
      ok((await readAll(read.value)).equals(content.subarray(start, end)));
    }
  });

  check("an empty blob is found, and has nothing to read", async ({ held, source, wanted }) => {
    const empty = { ...wanted, digest: held.putBlob("team/app", new Uint8Array()) };
    const found = await source.find(empty, signal);
    ok(found.ok && found.value.bytes === 0);
    const read = await source.read(empty, { start: 0, end: 0 }, signal);
    ok(read.ok);
    equal((await readAll(read.value)).length, 0);
  });

  check("an unauthorized client gets the source's error and challenge", async (given) => {
    const { held, source, wanted } = given;
    held.close("team/app", "Bearer good");
    ok((await source.find(wanted, signal)).ok);
    const stranger = { ...wanted, credential: "Bearer bad" };
    const whole = { start: 0, end: content.length };
    const manifest = { ...stranger, reference: "latest", head: false, accept: "" };
    held.putManifest("team/app", "latest", Buffer.from("{}"));
    for (const refused of [
      await source.find(stranger, signal),
      await source.read(stranger, whole, signal),
      await source.manifest(manifest, signal),
    ]) {
      ok(!refused.ok);
      equal(refused.error.status, 401);
      ok(refused.error.challenge?.startsWith("Bearer realm="));
    }
  });

  check("piece hashes go only to those who may pull", async ({ held, source, wanted }) => {
    const request = { bytes: content.length };
    const plain = await source.find(wanted, signal);
    ok(plain.ok && plain.value.hasPieceHashes === undefined);
    held.hasPieceHashes = true;
    held.close("team/app", "Bearer good");
    const found = await source.find(wanted, signal);
    ok(found.ok && (found.value.hasPieceHashes === true || !found.value.ranges));
    const hashes = await source.pieceHashes?.(wanted, request, signal);
    ok(hashes instanceof Uint8Array);
    const last = computeDigest(content.subarray(pieceRange(content.length, 4).start));
    equal(Buffer.from(hashes).toString("hex", 4 * 32), digestHex(last));
    const stranger = { ...wanted, credential: "Bearer bad" };
    equal(await source.pieceHashes?.(stranger, request, signal), null);
  });

  check("what is not there is refused with 404", async ({ source, wanted }) => {
    const other = { ...wanted, digest: computeDigest(Buffer.from("other")) satisfies Digest };
    const refused = await source.find(other, signal);
    ok(!refused.ok && refused.error.status === 404 && refused.error.challenge === null);
  });

  check(
    "an interrupted read fails after delivering only valid bytes",
    async ({ held, source, wanted }) => {
      held.breaks.push(100_000);
      const read = await source.read(wanted, { start: 0, end: content.length }, signal);
      ok(read.ok);
      const got: Uint8Array[] = [];
      await rejects(readAll(read.value, got), { name: "IoError", code: "interrupted" });
      const all = Buffer.concat(got);
      ok(all.length > 0 && all.equals(content.subarray(0, all.length)));
    },
  );

  check("a manifest is found by tag and by digest, and its head alone", async (given) => {
    const { held, source, wanted } = given;
    const manifest = Buffer.from('{"schemaVersion":2}');
    const digest = held.putManifest("team/app", "v1", manifest);
    for (const reference of ["v1", digest]) {
      const asked = { ...wanted, reference, head: false, accept: "application/json" };
      const got = await source.manifest(asked, signal);
      ok(got.ok && Buffer.from(got.value.content ?? []).equals(manifest));
      const head = await source.manifest({ ...asked, head: true }, signal);
      ok(head.ok);
      deepEqual(head.value, { ...got.value, content: null });
      equal(head.value.digest, digest);
      equal(head.value.bytes, manifest.length);
    }
  });
}

/** Reads a whole stream. If it fails, `into` holds the chunks received. */
export async function readAll(
  stream: AsyncIterable<Uint8Array>,
  into: Uint8Array[] = [],
): Promise<Buffer> {
  for await (const chunk of stream) into.push(chunk);
  return Buffer.concat(into);
}

interface Given {
  readonly held: MemorySource;
  readonly source: Source;
  readonly wanted: BlobRequest;
}
