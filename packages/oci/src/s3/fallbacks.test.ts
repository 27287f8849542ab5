// What the client learns from a service's refusals: the region, and where encryption headers go.

import { deepEqual, equal } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Encryption, type EncryptionHeaders } from "./encryption.ts";
import { S3Objects } from "./objects.ts";
import { chooseRegion } from "./region.ts";

test("a key that may not list finds its bucket's region, and asks only once", async (t) => {
  let home = "";
  let requests = 0;
  const server = createServer((request, response) => {
    requests += 1;
    const isHome = request.headers.authorization?.split("/")[2] === home;
    const code = isHome ? "AccessDenied" : "AuthorizationHeaderMalformed";
    response.writeHead(isHome ? 403 : 400);
    response.end(`<Error><Code>${code}</Code><Message>no</Message></Error>`);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const original = process.env;
  process.env = { ...original, AWS_REGION: "eu-1" };
  t.after(() => {
    process.env = original;
    server.close();
  });
  const location = {
    bucket: "backups",
    prefix: "",
    region: null,
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    pathStyle: true,
    credentials: { accessKeyId: "key", secretAccessKey: "secret" },
  };
  for (home of ["us-east-1", "eu-1"]) {
    const { env } = createSimulatedWorld(1);
    requests = 0;
    deepEqual([await chooseRegion(env, location), await chooseRegion(env, location)], [home, home]);
    equal(requests, 2);
  }
});

test("a temporary denial does not leave the encryption headers on parts that reject them", async () => {
  const encryption = new Encryption({ type: "sse-s3" });
  const refusal = (name: string, httpStatusCode: number) =>
    Object.assign(new Error("no"), { name, $metadata: { httpStatusCode } });
  const hasAny = (headers: EncryptionHeaders) => Object.keys(headers).length > 0;
  await encryption.continueUpload(async (headers) => {
    if (!hasAny(headers)) throw refusal("AccessDenied", 403);
  });
  const seen: boolean[] = [];
  const sendPart = async (headers: EncryptionHeaders) => {
    seen.push(hasAny(headers));
    if (hasAny(headers)) throw refusal("InvalidArgument", 400);
  };
  await encryption.continueUpload(sendPart);
  await encryption.continueUpload(sendPart);
  deepEqual(seen, [true, false, false]);
});

test("batches of deletions are tried again some time after a rejection", async (t) => {
  const methods: unknown[] = [];
  const server = createServer((request, response) => {
    const isFirst = methods.push(request.resume().method) === 1;
    response.writeHead(isFirst ? 403 : 200);
    response.end(isFirst ? "<Error><Code>AccessDenied</Code></Error>" : "<DeleteResult/>");
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  let nowMs = 0;
  t.mock.method(env.clock, "monotonic", () => nowMs);
  const objects = new S3Objects(env, {
    bucket: "blobs",
    region: "us-east-1",
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    pathStyle: true,
    credentials: { accessKeyId: "key", secretAccessKey: "secret" },
  });
  t.after(() => {
    objects.close();
    server.close();
  });
  for (nowMs of [0, 400_000, 800_000]) await objects.deleteAll(["key"]);
  deepEqual(methods, ["POST", "DELETE", "DELETE", "POST"]);
});
