// A registry's recycle bin, on the bucket that main.ts passes as JSON in the first argument.

import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { S3Objects, type S3Target } from "@sampan/oci/s3";
import { checkRecycleBin } from "./recycle-bin.ts";

const place: S3Target = JSON.parse(process.argv[2] ?? "");
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const prefix = "undo/";

test("garbage collection deletes the objects of a purged image, and keeps those of the bin", async (t) => {
  const bucket = new S3Objects(env, place, {});
  t.after(() => bucket.close());
  const settings = {
    SAMPAN_BLOBS: `s3://${place.bucket}/${prefix}`,
    SAMPAN_S3_ENDPOINT: place.endpoint ?? "",
    SAMPAN_S3_ACCESS_KEY: place.credentials?.accessKeyId ?? "",
    SAMPAN_S3_SECRET_KEY: place.credentials?.secretAccessKey ?? "",
  };
  await checkRecycleBin(
    t,
    settings,
    async () => (await bucket.list(`${prefix}blobs/`, null, 100)).keys,
  );
});
