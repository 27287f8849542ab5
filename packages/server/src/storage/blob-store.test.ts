// Which blobs a data directory starts with, and which it refuses.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock, test } from "node:test";
import { bindChecks, runChecks } from "@sampan/env/health";
import { createNodeEnv } from "@sampan/env/node";
import { startTestS3, type TestS3Server } from "@sampan/registry/blobs/s3/testing";
import { type Config, type Environment, readEnvironment, resolveConfig } from "../config/config.ts";
import { type OpenBlobs, openBlobStore } from "./blob-store.ts";
import { openLocalStore } from "./local-store.ts";
import type { Records } from "./records.ts";
import { type StoresDeps, storesChecks } from "./stores.health.ts";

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

function configOf(s3: TestS3Server, SAMPAN_BLOBS: string, more: Environment = {}): Config {
  const s3Settings = {
    SAMPAN_S3_ENDPOINT: s3.endpoint,
    SAMPAN_S3_ACCESS_KEY: "AKID",
    SAMPAN_S3_SECRET_KEY: "secret",
    ...more,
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

test("the region is the setting, else AWS's variable if it works, else us-east-1", async (t) => {
  const original = process.env;
  t.after(() => {
    process.env = original;
  });
  await inWorld(async ({ s3, records }) => {
    /** Returns the regions that the requests were signed for, and the error if the start fails. */
    const start = async (accepted: string, variables: Environment): Promise<string> => {
      const regions = new Set<string | undefined>();
      s3.fault = ({ headers }) => {
        const region = headers.authorization?.split("/")[2];
        regions.add(region);
        const code = "AuthorizationHeaderMalformed";
        return region === accepted ? null : { type: "refuse", status: 400, code };
      };
      process.env = { ...original, AWS_REGION: "", AWS_DEFAULT_REGION: "", ...variables };
      const config = configOf(s3, "s3://images", variables);
      // An environment remembers the region that it chose.
      const opened = await openBlobStore({ ...env }, { records, config });
      if (opened.ok) opened.value.close();
      return [...regions, ...(opened.ok ? [] : [opened.error])].join(" ");
    };
    equal(await start("eu-1", { AWS_REGION: "eu-1\r", AWS_DEFAULT_REGION: "eu-2" }), "eu-1");
    equal(await start("eu-2", { AWS_DEFAULT_REGION: "eu-2" }), "eu-2");
    equal(await start("eu-2", { AWS_REGION: "eu-1", SAMPAN_S3_REGION: "eu-2" }), "eu-2");
    equal(await start("us-east-1", { AWS_REGION: "eu-1" }), "eu-1 us-east-1");
    equal(await start("us-east-1", { AWS_REGION: "not a region" }), "us-east-1");
    match(await start("eu-2", { AWS_REGION: "eu-1" }), /^eu-1 us-east-1 .*set s3Region/);
    match(await start("us-east-1", { SAMPAN_S3_REGION: "eu-1" }), /^eu-1 s3:.*set s3Region/);
  });
});

test("every request that creates an object asks for the encryption, and no other does", async () => {
  await inWorld(async ({ s3, records }) => {
    s3.bucket.hasOpaqueEtags = true;
    for (const [variables, expected] of [
      [{ SAMPAN_S3_ENCRYPTION: "AES256" }, "AES256,"],
      [{ SAMPAN_S3_ENCRYPTION: "sse-kms" }, "aws:kms,"],
      [{ SAMPAN_S3_KMS_KEY_ID: "alias/images" }, "aws:kms,alias/images"],
    ] as const) {
      const seen = new Set<string>();
      s3.fault = ({ operation, headers }) => {
        const name = "x-amz-server-side-encryption";
        const asked = [headers[name], headers[`${name}-aws-kms-key-id`]].join();
        if (asked !== "," || operation === "PutObject") seen.add(`${operation} ${asked}`);
        return null;
      };
      const config = configOf(s3, "s3://images", variables);
      const opened = await openBlobStore(env, { records, config });
      ok(opened.ok);
      const upload = await opened.value.blobs.create();
      await upload.append(Buffer.alloc(5 * 1024 * 1024));
      await upload.commit().finally(opened.value.close);
      deepEqual([...seen], [`PutObject ${expected}`, `CreateMultipartUpload ${expected}`]);
    }
  });
});

async function findingsOf(records: StoresDeps["records"], { state }: OpenBlobs): Promise<string> {
  const checks = bindChecks({ clock: env.clock, records, blobState: state }, storesChecks);
  const findings = await runChecks(env.clock, checks);
  return findings.map(({ check, message, remedy }) => `${check}: ${message} ${remedy}`).join("\n");
}

test("a lost bucket, a foreign claim and unlisted uploads are findings until they are fixed", (t) =>
  inWorld(async ({ s3, records }) => {
    async function start(more: Partial<Config> = {}): Promise<OpenBlobs> {
      const config = { ...configOf(s3, "s3://images"), ...more };
      const opened = await openBlobStore(env, { records, config });
      ok(opened.ok);
      t.after(opened.value.close);
      return opened.value;
    }
    const lacking = { type: "refuse", status: 501, code: "NotImplemented" } as const;
    s3.fault = ({ operation }) => (operation === "ListMultipartUploads" ? lacking : null);
    const first = await start();
    match(await findingsOf(records, first), /^bucket-uploads-unlisted/);
    s3.fault = () => ({ type: "refuse", status: 404, code: "NoSuchBucket" });
    match(await findingsOf(records, first), /^blob-store-unreachable/);
    s3.fault = () => null;
    const [object] = s3.bucket.objects.values();
    ok(object);
    s3.bucket.objects.set(`sampan.claims/${env.random.uuid()}`, object);
    await first.blobs.mayDelete?.();
    const code = /^blob-store-claimed.*take-over (\w+)/.exec(await findingsOf(records, first))?.[1];
    ok(code);
    equal(await findingsOf(records, await start({ blobsTakeOver: code })), "");
    for (const key of s3.bucket.objects.keys()) s3.bucket.objects.delete(key);
    match(await findingsOf(records, first), /claim is missing.*start will be refused.*take-over/);
    const refused = await openBlobStore(env, { records, config: configOf(s3, "s3://images") });
    match(refused.ok ? "" : refused.error, /--blobs-take-over t/);
  }));

test("a bucket that lists but refuses writes is a finding until it stores a blob", (t) =>
  inWorld(async ({ s3, records }) => {
    const opened = await openBlobStore(env, { records, config: configOf(s3, "s3://images") });
    ok(opened.ok);
    t.after(opened.value.close);
    const { blobs } = opened.value;
    const denied = { type: "refuse", status: 403, code: "AccessDenied" } as const;
    for (const end of ["close", "commit"] as const) {
      s3.fault = ({ operation }) => (operation === "PutObject" ? denied : null);
      await rejects((await blobs.create())[end]());
      match(await findingsOf(records, opened.value), /^bucket-writes-failing.*status 403/);
      s3.fault = () => null;
      await (await blobs.create()).commit();
      equal(await findingsOf(records, opened.value), "");
    }
  }));

test("a missing blob directory and a store that refuses writes or reads are findings", () =>
  inWorld(async ({ s3, records }) => {
    const opened = await openBlobStore(env, { records, config: configOf(s3, "filesystem") });
    ok(opened.ok);
    const shown = () => findingsOf({ ...records, sharedBy: "cluster" }, opened.value);
    const { blobs } = records.directory;
    await rename(blobs, `${blobs}.away`);
    match(await shown(), /^blob-store-unreachable.*ENOENT/);
    await rename(`${blobs}.away`, blobs);
    const refusal = mock.method(records.store, "transact", () =>
      Promise.reject(new Error("read-only")),
    );
    match(await shown(), /^database-unreachable.*cannot write.*read-only/);
    refusal.mock.restore();
    equal(await shown(), "");
    await records.close();
    match(await shown(), /^database-unreachable.*cannot read/);
  }));
