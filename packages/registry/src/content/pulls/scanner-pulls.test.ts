import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { mediaTypes } from "@sampan/oci/model";
import { admin, check } from "../../access/api/testing/api-world.ts";
import { createScannerCredentials } from "../../access/auth/tokens/scanner-credential.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { createDistributionServices } from "../distribution/create.ts";
import { createPullCounter } from "./pulls.job.ts";
import { readPullCounts, readPullTimes } from "./pulls.store.ts";

check("scanner_skip_update_pulltime leaves out the pulls of scanners only", async (api) => {
  const { env, store, blobs, auth } = api;
  const app = repository("team/app");
  await pushImage(store, app, testImage("one"), ["v1"]);
  const scanner = await createScannerCredentials(env, { store }).issue(app, 600);
  ok(scanner.ok);
  const pulls = createPullCounter(env, { store });
  const { edge } = createDistributionServices(
    env,
    { store, blobs, auth, originOf: () => "", pulls },
    { uploadExpiryMs: 0, hashWorkers: 0, sparseIndexes: false },
  );
  await using server = createServer((request, response) => edge.handle(request, response, false));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v2/${app}/manifests/v1`;
  const countAfterPull = async (authorization: string) => {
    const response = await fetch(url, { headers: { authorization, connection: "close" } });
    equal(response.status, 200, await response.text());
    await pulls.flush();
    return withSnapshot(store, (reader) => readPullCounts(reader, [app]));
  };
  deepEqual(await countAfterPull(scanner.value.bearer), [1]);
  await api.call("PUT /api/v2.0/configurations", { body: { scanner_skip_update_pulltime: true } });
  deepEqual(await countAfterPull(scanner.value.bearer), [1]);
  deepEqual(await countAfterPull(admin), [2]);
});

check("a HEAD sets the pull time only if it comes from a cache or a runtime", async (api) => {
  const { env, store, blobs, auth } = api;
  const app = repository("team/app");
  const pulls = createPullCounter(env, { store });
  const { edge } = createDistributionServices(
    env,
    { store, blobs, auth, originOf: () => "", pulls },
    { uploadExpiryMs: 0, hashWorkers: 0, sparseIndexes: false },
  );
  await using server = createServer((request, response) => edge.handle(request, response, false));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v2/${app}/manifests`;
  const { ociIndex, ociManifest } = mediaTypes;
  const requests: readonly [string, Record<string, string>, number | null][] = [
    ["HEAD", {}, null],
    ["HEAD", { "sampan-pulled-ago": "60000" }, 60_000],
    ["HEAD", { "sampan-pulled-ago": "-1" }, null],
    // The login may push, so only the accepted types tell a pull from a push.
    ["HEAD", { "user-agent": "containerd/v2.1.4", accept: `${ociManifest}, ${ociIndex}, */*` }, 0],
    ["HEAD", { "user-agent": "containerd/v2.1.4", accept: `${ociManifest}, */*` }, null],
    ["GET", { "user-agent": "harbor-registry-client" }, 0],
    ["GET", { "user-agent": "harbor-registry-client", "sampan-uncounted": "true" }, null],
  ];
  for (const [index, [method, headers, agoMs]] of requests.entries()) {
    const image = testImage(`image ${index}`);
    await pushImage(store, app, image, [`v${index}`]);
    const beforeMs = env.clock.now();
    const init = { method, headers: { ...headers, authorization: admin, connection: "close" } };
    const response = await fetch(`${base}/v${index}`, init);
    equal(response.status, 200, await response.text());
    equal(response.headers.has("sampan-pulled-ago"), "sampan-pulled-ago" in headers);
    await pulls.flush();
    const [atMs = null] = await withSnapshot(store, (at) => readPullTimes(at, app, [image.digest]));
    if (agoMs === null || atMs === null) equal(atMs, agoMs);
    else ok(atMs + agoMs >= beforeMs && atMs + agoMs <= env.clock.now());
  }
  deepEqual(await withSnapshot(store, (reader) => readPullCounts(reader, [app])), [1]);
});
