// Test fixture: several blob stores on one bucket of the test server, each acting as a separate
// process.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import type { BlobLocation, BlobStore, BlobUpload } from "../blobs.ts";
import { type OpenS3Options, openBucketBlobs } from "../s3/open.ts";
import { startTestS3, type TestS3Server } from "./s3-server.ts";

const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });

export interface S3World {
  readonly s3: TestS3Server;
  readonly place: OpenS3Options["place"];
  /** Throws the message for the operator if the store cannot be opened. */
  open(options?: Partial<OpenS3Options>, processEnv?: Env): Promise<BlobStore>;
  /** Returns the bytes of the blob's object, read from the bucket directly. */
  stored(location: BlobLocation): Buffer | undefined;
  /** Returns the keys under blobs/. */
  keys(): string[];
}

/** The server ignores conditional writes. Everything is closed when the test ends. */
export async function startS3World(context: TestContext): Promise<S3World> {
  const bucket = "blobs";
  const accessKeyId = "AKIDEXAMPLE";
  const s3 = await startTestS3(env.clock, { bucket, accessKeyId, ignoresConditions: true });
  context.after(() => s3.close());
  const credentials = { accessKeyId, secretAccessKey: "secret" };
  const place = {
    bucket,
    region: "us-east-1",
    endpoint: s3.endpoint,
    pathStyle: true,
    credentials,
  };
  return {
    s3,
    place,
    async open(options = {}, processEnv = env): Promise<BlobStore> {
      const opened = await openBucketBlobs(processEnv, {
        place,
        prefix: "",
        owner: "test",
        redirectSeconds: null,
        pauses: { failureMs: 1, throttleMs: 1 },
        ...options,
      });
      if (!opened.ok) throw new Error(opened.error);
      context.after(() => opened.value.close());
      return opened.value.blobs;
    },
    stored: (location) => s3.bucket.objects.get(`blobs/${location}`)?.bytes,
    keys: () => [...s3.bucket.objects.keys()].filter((key) => key.startsWith("blobs/")),
  };
}

/** Returns the location of a closed upload that holds `bytes`. */
export async function beginUpload(blobs: BlobStore, bytes: Uint8Array): Promise<BlobLocation> {
  const upload = await blobs.create();
  await upload.append(bytes);
  await upload.close();
  return upload.location;
}

/** Opens the upload and appends `bytes`. */
export async function resumeUpload(
  blobs: BlobStore,
  location: BlobLocation,
  bytes: Uint8Array,
): Promise<BlobUpload> {
  const upload = await blobs.open(location);
  assert.ok(upload !== null);
  await upload.append(bytes);
  return upload;
}
