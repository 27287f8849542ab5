// What systeminfo reports about the blob store.

import assert from "node:assert/strict";
import { S3Objects } from "@sampan/oci/s3";
import { check } from "../../access/api/testing/api-world.ts";
import { createS3Blobs } from "../../base/blobs/s3/s3.ts";

/** No request is sent to it. */
const target = {
  bucket: "blobs",
  region: "us-east-1",
  endpoint: "http://127.0.0.1:1",
  pathStyle: true,
  credentials: { accessKeyId: "key", secretAccessKey: "secret" },
};

check("systeminfo names the default storage provider", async ({ call }) => {
  const { json } = await call("GET /api/v2.0/systeminfo");
  assert.equal(json.registry_storage_provider_name, "filesystem");
});

check(
  "systeminfo names S3 if the blobs are stored there",
  async ({ call }) => {
    const { json } = await call("GET /api/v2.0/systeminfo");
    assert.equal(json.registry_storage_provider_name, "s3");
  },
  (env) => {
    const objects = new S3Objects(env, target, {});
    return createS3Blobs(env, { objects }, { prefix: "", redirectSeconds: null });
  },
);
