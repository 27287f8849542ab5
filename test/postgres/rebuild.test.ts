// `sampan store rebuild` into an empty database. `npm run postgres` runs this test.

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { adminPassword, newFolder, sampan, spawnRegistry } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";
const headers = {
  authorization: `Basic ${btoa(`admin:${adminPassword}`)}`,
  "content-type": mediaTypes.ociManifest,
};

test("an empty database is rebuilt from the bucket once its owner has stopped", {
  skip,
}, async (t) => {
  const server = await startPostgres();
  t.after(() => server.close());
  const { clock } = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const s3 = await startTestS3(clock, { bucket: "images", accessKeyId: "AKID" });
  t.after(() => s3.close());
  const old = {
    SAMPAN_STORE: await server.createDatabase(),
    SAMPAN_BLOBS: "s3://images",
    SAMPAN_S3_ENDPOINT: s3.endpoint,
    SAMPAN_S3_ACCESS_KEY: "AKID",
    SAMPAN_S3_SECRET_KEY: "secret",
    SAMPAN_ADMIN_PASSWORD: adminPassword,
  };
  const empty = { ...old, SAMPAN_STORE: await server.createDatabase() };
  const rebuild = (path: string, flag: string) =>
    sampan(["store", "rebuild", "--data", path, flag], empty);
  const data = newFolder();
  let registry = await spawnRegistry(t, data, old);
  const send = (path: string, init: RequestInit = {}) =>
    fetch(`http://${registry.listen}/v2/team/app/${path}`, { headers, ...init });
  await registry.ready();
  await registry.addProject("team");
  const digest = computeDigest(Buffer.from("{}"));
  const body = JSON.stringify({
    schemaVersion: 2,
    config: { mediaType: mediaTypes.ociConfig, digest, size: 2 },
    layers: [],
  });
  await send(`blobs/uploads/?digest=${digest}`, { method: "POST", body: "{}" });
  equal((await send("manifests/v1", { method: "PUT", body })).status, 201);
  // A stop completes the journal.
  await registry.stop();
  registry = await spawnRegistry(t, data, old);
  await registry.ready();
  match((await rebuild(newFolder(), "--yes")).stderr, /in use by a running registry/);
  await registry.stop();

  match((await rebuild(data, "--dry-run")).stdout, /Would add:.*tags +1\n/s);
  match(await (await spawnRegistry(t, data, empty)).refusal(), /sampan store rebuild/);
  const { stdout, stderr } = await rebuild(data, "--yes");
  match(stdout, /Added:.*tags +1\n/s, stderr);
  registry = await spawnRegistry(t, newFolder(), empty);
  await registry.ready();
  deepEqual(await registry.projects(), ["library", "team"]);
  equal(await (await send("manifests/v1")).text(), body);
  equal(await (await send(`blobs/${digest}`)).text(), "{}");
  await registry.stop();
});
