import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { HeadObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { s3Error } from "./errors.ts";

test("a failed HEAD request is explained by its status", async (context) => {
  let status = 403;
  const server = createServer((_request, response) => response.writeHead(status).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new S3Client({
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    region: "us-east-1",
    credentials: { accessKeyId: "AKID", secretAccessKey: "revoked" },
    maxAttempts: 1,
  });
  context.after(() => {
    client.destroy();
    server.close();
  });
  const head = () =>
    client
      .send(new HeadObjectCommand({ Bucket: "images", Key: "blob" }))
      .catch((error: unknown) => s3Error("head", error).message);
  assert.match(String(await head()), /^head: S3 returned status 403; check the access key/);
  status = 503;
  assert.equal(await head(), "head: S3 returned status 503");
});
