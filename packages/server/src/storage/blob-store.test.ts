// Which blobs a data directory starts with, and which it refuses.

import { equal, match } from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { startTestS3, type TestS3Server } from "@sampan/registry/blobs/s3/testing";
import { type Config, readEnvironment, resolveConfig } from "../config/config.ts";
import { openBlobStore } from "./blob-store.ts";
import { openLocalStore } from "./local-store.ts";
import type { Records } from "./records.ts";

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });

interface World {
  readonly s3: TestS3Server;
  readonly records: Records;
  /** Opens, stores one blob if asked to, and closes. The error, or null. */
  open(blobs: string, store?: "store"): Promise<string | null>;
}

async function inWorld(work: (world: World) => Promise<void>): Promise<void> {
  const path = await mkdtemp(join(tmpdir(), "sampan-blob-store-"));
  const s3 = await startTestS3(env.clock, { bucket: "images", accessKeyId: "AKID" });
  const opened = await openLocalStore(env, {
    data: { path, create: "directory", version: "1" },
    cacheBytes: 1024 * 1024,
  });
  if (!opened.ok) throw new Error(opened.error);
  const records = opened.value;
  try {
    await work({ s3, records, open: (blobs, store) => open({ s3, records }, blobs, store) });
  } finally {
    await records.close();
    await s3.close();
    await rm(path, { recursive: true });
  }
}

async function open(
  { s3, records }: Pick<World, "s3" | "records">,
  blobs: string,
  store?: "store",
): Promise<string | null> {
  const opened = await openBlobStore(env, { records, config: configOf(s3, blobs) });
  if (!opened.ok) return opened.error;
  if (store !== undefined) await (await opened.value.blobs.create()).commit();
  opened.value.close();
  return null;
}

function configOf(s3: TestS3Server, SAMPAN_BLOBS: string): Config {
  const s3Settings = {
    SAMPAN_S3_ENDPOINT: s3.endpoint,
    SAMPAN_S3_ACCESS_KEY: "AKID",
    SAMPAN_S3_SECRET_KEY: "secret",
  };
  const isS3 = SAMPAN_BLOBS.startsWith("s3:");
  const resolved = resolveConfig([
    readEnvironment({ SAMPAN_BLOBS, ...(isS3 ? s3Settings : {}) }, []),
  ]);
  if (!resolved.ok) throw new Error(resolved.error.join("\n"));
  return resolved.value.config;
}

test("a data directory keeps the bucket that it began with", async () => {
  await inWorld(async ({ s3, open }) => {
    equal(await open("s3://images/eu", "store"), null);
    equal(await open("s3://images/eu"), null);
    equal([...s3.bucket.objects.keys()].filter((key) => key.startsWith("eu/blobs/")).length, 1);
    match(
      (await open("s3://images/us")) ?? "",
      /are stored in s3:\/\/images\/eu\/, not in .*\/us\//,
    );
    match(
      (await open("filesystem")) ?? "",
      /are stored in s3:\/\/images\/eu\/; start with --blobs s3/,
    );
  });
});

test("a bucket that was the wrong one may be corrected", async () => {
  await inWorld(async ({ open }) => {
    match((await open("s3://absent")) ?? "", /no such bucket/);
    equal(await open("s3://images/eu"), null);
  });
});

test("a start that was refused leaves the filesystem open", async () => {
  await inWorld(async ({ open }) => {
    match((await open("s3://absent")) ?? "", /no such bucket/);
    equal(await open("filesystem", "store"), null);
    match((await open("s3://images")) ?? "", /contains blobs, which cannot be moved/);
    equal(await open("filesystem"), null);
  });
});

test("blobs that are in the directory do not move by a setting", async () => {
  await inWorld(async ({ open }) => {
    equal(await open("filesystem", "store"), null);
    match((await open("s3://images")) ?? "", /contains blobs, which cannot be moved/);
  });
});

test("two data directories never share a bucket", async () => {
  await inWorld(async (first) => {
    equal(await first.open("s3://images", "store"), null);
    await inWorld(async ({ records }) => {
      const said = await open({ s3: first.s3, records }, "s3://images");
      match(said ?? "", /holds the blobs of another data directory/);
    });
  });
});

test("a damaged note of the place is told, not guessed around", async () => {
  await inWorld(async ({ records, open }) => {
    const path = join(records.directory.path, "BLOBS");
    for (const text of ["", "null", '{"place":1}']) {
      await writeFile(path, text);
      match((await open("filesystem")) ?? "", /^.*BLOBS: /);
    }
    equal(await readFile(path, "utf8"), '{"place":1}');
  });
});

test("AWS_REQUEST_CHECKSUM_CALCULATION decides whether writes carry a checksum", async (t) => {
  const name = "AWS_REQUEST_CHECKSUM_CALCULATION";
  t.after(() => delete process.env[name]);
  await inWorld(async ({ s3, open }) => {
    for (const [value, expected] of [
      ["WHEN_SUPPORTED", true],
      ["when_required", false],
    ] as const) {
      process.env[name] = value;
      let hasChecksum = false;
      s3.fault = ({ headers }) => {
        hasChecksum ||= "x-amz-checksum-crc32" in headers;
        return null;
      };
      equal(await open("s3://images/eu", "store"), null);
      equal(hasChecksum, expected, value);
    }
  });
});
