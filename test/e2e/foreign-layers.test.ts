// skopeo pushes and pulls a multi-platform image with uploaded foreign layers, before and after a
// garbage collection. The registry runs in this process, and the test moves its clock forward
// instead of waiting for the grace period.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test, { type TestContext } from "node:test";
import type { Clock } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { digestHex } from "@sampan/oci/model";
import {
  buildImage,
  buildIndex,
  type Content,
  content,
  contentsOf,
  randomImage,
  randomLayer,
  seededRandom,
  type TestImage,
  type TestIndex,
  type TestLayer,
  writeLayout,
} from "@sampan/oci/testing";
import { createHttpServer, createRegistry, initialise } from "@sampan/registry";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { missingNeeds } from "../clients/install.ts";
import { run } from "../harness/command.ts";
import { waitFor } from "../harness/wait.ts";

const repository = "library/app";
const foreignType = "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip";
/** Above 30 s, so that the collection job does not wait for the grace period in real time. */
const graceMs = 60_000;
const collectionsMax = 10;

const isMissing = missingNeeds([{ command: "skopeo", packages: ["skopeo"] }]).length > 0;
const skip = isMissing && "needs skopeo";

test("uploaded foreign layers can be pulled after a garbage collection", { skip }, async (t) => {
  const registry = await startRegistry(t);
  const skopeo = await createSkopeo(t, registry.host);
  const random = seededRandom(1);
  const layer = (): TestLayer => randomLayer(random, { layerBytes: 10_000 });
  const blobs = `http://${registry.host}/v2/${repository}/blobs`;

  // skopeo uploads a foreign layer only if it has no URL. The test uploads the other one itself,
  // and its URL points at that copy, as in a network without access to the vendor's servers.
  const withoutUrl = { ...layer(), mediaType: foreignType };
  const withUrl = { ...layer(), mediaType: foreignType };
  const arm = buildImage([withoutUrl, layer()], {
    platform: { os: "linux", architecture: "arm64" },
  });
  const windows = buildImage([withUrl, layer()], {
    platform: { os: "windows", architecture: "amd64" },
  });
  const index = buildIndex([arm, addUrlToFirstLayer(windows, `${blobs}/${withUrl.digest}`)]);
  const upload = await fetch(`${blobs}/uploads/?digest=${withUrl.digest}`, {
    method: "POST",
    body: withUrl.bytes,
  });
  assert.equal(upload.status, 201);

  // The index replaces this image under the tag, which gives the collection something to delete.
  const garbage = randomImage(random, { layers: 1, layerBytes: 10_000 });
  await skopeo.push(garbage);
  await skopeo.push(index);
  await skopeo.expectPull(index);

  const blobsInUse = index.images.flatMap(({ config, layers }) => [config, ...layers]).length;
  assert.equal(await registry.countBlobs(), blobsInUse + 2);
  for (let round = 0; (await registry.countBlobs()) > blobsInUse; round += 1) {
    assert.ok(round < collectionsMax, "the untagged image was not collected");
    await registry.collectAfterGracePeriod();
  }

  await skopeo.expectPull(index);
  assert.equal(await registry.countBlobs(), blobsInUse);
  await skopeo.push(index);
  await skopeo.expectPull(index);
});

function addUrlToFirstLayer(image: TestImage, url: string): TestImage {
  const manifest = JSON.parse(Buffer.from(image.manifest.bytes).toString());
  manifest.layers[0].urls = [url];
  const bytes = Buffer.from(JSON.stringify(manifest));
  return { ...image, manifest: content(image.manifest.mediaType, bytes) };
}

interface Skopeo {
  push(image: TestImage | TestIndex): Promise<void>;
  /** Pulls all platforms and compares every manifest, config and layer. */
  expectPull(index: TestIndex): Promise<void>;
}

async function createSkopeo(t: TestContext, host: string): Promise<Skopeo> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-foreign-"));
  t.after(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  const registries = join(folder, "registries.conf");
  await writeFile(registries, `[[registry]]\nlocation = "${host}"\ninsecure = true\n`);
  const environment = {
    HOME: folder,
    REGISTRY_AUTH_FILE: join(folder, "auth.json"),
    CONTAINERS_REGISTRIES_CONF: registries,
  };
  const remote = `docker://${host}/${repository}:v1`;
  const copy = (...args: string[]) =>
    run("skopeo", ["--insecure-policy", "copy", "--all", "--preserve-digests", ...args], {
      environment,
    });
  return {
    async push(image) {
      const layout = await mkdtemp(join(folder, "push-"));
      await writeLayout(layout, { v1: image });
      await copy("--dest-tls-verify=false", `oci:${layout}:v1`, remote);
    },
    async expectPull(index) {
      // Unlike an OCI layout, a `dir:` destination makes skopeo download foreign layers.
      const target = await mkdtemp(join(folder, "pull-"));
      await copy("--src-tls-verify=false", remote, `dir:${target}`);
      for (const each of contentsOf(index)) {
        const pulled = await readFile(join(target, fileNameOf(each, index)));
        assert.ok(pulled.equals(each.bytes), `${each.digest} differs from what was pushed`);
      }
    },
  };
}

function fileNameOf(each: Content, index: TestIndex): string {
  if (each === index.manifest) return "manifest.json";
  const isChild = index.images.some(({ manifest }) => manifest === each);
  return `${digestHex(each.digest)}${isChild ? ".manifest.json" : ""}`;
}

interface TestRegistry {
  readonly host: string;
  countBlobs(): Promise<number>;
  /** Moves the clock past the grace period and runs a collection that deletes untagged images. */
  collectAfterGracePeriod(): Promise<void>;
}

async function startRegistry(t: TestContext): Promise<TestRegistry> {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const engine = createMemoryEngine(env, {});
  const store = await openEmbeddedStore(env, { engine }, {});
  await initialise(env, store, { adminPassword: "correct-horse-battery" });
  const blobs = createMemoryBlobs(env);
  let skippedMs = 0;
  const clock: Clock = {
    now: () => env.clock.now() + skippedMs,
    monotonic: () => env.clock.monotonic() + skippedMs,
    sleep: (ms, signal) => env.clock.sleep(ms, signal),
    timer: (ms, fire) => env.clock.timer(ms, fire),
  };
  const registry = createRegistry(
    { ...env, clock },
    { store, blobs },
    {
      version: "test",
      externalUrl: null,
      auth: "none",
      uploadExpiryMs: 3_600_000,
      graceMs,
      instance: "test",
      hashWorkers: 0,
    },
  );
  await registry.ready();
  const stopping = new AbortController();
  const running = registry.run(stopping.signal);
  const server = createHttpServer(env, registry, { stallMs: 30_000 }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(async () => {
    server.closeAllConnections();
    server.close();
    stopping.abort();
    await running;
    await registry.close();
    await store.close();
    await engine.close();
  });

  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    countBlobs: async () => (await blobs.list(null, 100)).length,
    collectAfterGracePeriod: () => {
      skippedMs += graceMs + 1_000;
      return collect(`http://${host}/api/v2.0/system/gc`);
    },
  };
}

async function collect(api: string): Promise<void> {
  const started = await fetch(`${api}/schedule`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ schedule: { type: "Manual" }, parameters: { delete_untagged: true } }),
  });
  assert.equal(started.status, 201);
  const id = started.headers.get("location")?.split("/").at(-1);
  await waitFor("garbage collection", async () => {
    const job = (await (await fetch(`${api}/${id}`)).json()) as { job_status: string };
    assert.match(job.job_status, /^(Pending|Running|Success)$/);
    return job.job_status === "Success";
  });
}
