// Registries whose records lie in a cluster: several see the same, and go on when it comes back.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, rm, symlink, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import type { ApiHealthReport, ApiKvStatus, ApiKvStore } from "@sampan/registry/schema";
import { readEnvironment, readFlags, resolveConfig } from "../config/config.ts";
import { kvSettings, resolveKvConfig } from "../config/kv-config.ts";
import { type KvReady, runKv } from "./kv.ts";
import { adoptDataDirectory } from "./kv-adoption.ts";
import { resetPasswordOnHost } from "./password-reset.ts";
import { type RegistryReady, runRegistry } from "./registry.ts";

const adminPassword = "correct-horse";
const authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString("base64")}`;
const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });

interface Running<Ready> {
  readonly ready: Ready;
  stop(): Promise<void>;
}

/** Fails with the line that the role ends with before it is ready. */
async function run<Ready>(
  role: (showReady: (ready: Ready) => void, signal: AbortSignal) => ReturnType<typeof runKv>,
): Promise<Running<Ready>> {
  const stopping = new AbortController();
  let running: ReturnType<typeof runKv> | null = null;
  const ready = await new Promise<Ready>((resolve, reject) => {
    running = role(resolve, stopping.signal);
    running.then((ended) => ended.ok || reject(new Error(ended.error)), reject);
  });
  const stop = async () => {
    stopping.abort();
    await running;
  };
  return { ready, stop };
}

function startKv(path: string, pdListen: string): Promise<Running<KvReady>> {
  const flags = { pdListen, storeListen: "127.0.0.1:0", statusListen: "off", drainTimeout: "0s" };
  const resolved = resolveKvConfig([readFlags(flags, kvSettings)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { config } = resolved.value;
  const data = { path, create: "directory" } as const;
  return run((showReady, signal) =>
    runKv(env, { config, data, version: "1.2.3", showReady }, signal),
  );
}

function startRegistry(
  path: string,
  store: string,
  registryEnv = env,
  variables: Record<string, string> = {},
): Promise<Running<RegistryReady>> {
  const flags = {
    listen: "127.0.0.1:0",
    adminListen: "off",
    adminPassword,
    store,
    storeWait: "5m",
    advisoryFeed: "off",
  };
  const resolved = resolveConfig([readFlags(flags), readEnvironment(variables, [])]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const role = {
    config: resolved.value.config,
    version: "1.2.3",
    withSupernode: false,
    data: { path, create: "directory" } as const,
    showPassword: () => undefined,
    onReload: () => undefined,
  };
  return run((showReady, signal) => runRegistry(registryEnv, { ...role, showReady }, signal));
}

async function projects({ ready }: Running<RegistryReady>): Promise<string[]> {
  const url = `http://127.0.0.1:${ready.listen.port}/api/v2.0/projects?sort=name`;
  const answer = await fetch(url, { headers: { authorization } });
  equal(answer.status, 200);
  const found = (await answer.json()) as readonly { readonly name: string }[];
  return found.map(({ name }) => name);
}

async function addProject({ ready }: Running<RegistryReady>, name: string): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${ready.listen.port}/api/v2.0/projects`, {
    method: "POST",
    headers: { authorization, "content-type": "application/json" },
    body: JSON.stringify({ project_name: name }),
  });
  equal(answer.status, 201);
}

test("registries share a cluster, go on after its new start, and know which one is theirs", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-cluster-"));
  const [kvData, firstData, secondData] = ["kv", "first", "second"].map((name) => join(root, name));
  let kv = await startKv(kvData ?? "", "127.0.0.1:0");
  const store = `tikv://${kv.ready.pd}`;
  const first = await startRegistry(firstData ?? "", store);
  const apart = await startRegistry(join(root, "apart"), store).catch(String);
  match(String(apart), /apart\/blobs is not the blob store that this metadata store uses/);
  await mkdir(secondData ?? "");
  await symlink(join(firstData ?? "", "blobs"), join(secondData ?? "", "blobs"));
  const second = await startRegistry(secondData ?? "", store);
  try {
    await addProject(first, "from-first");
    deepEqual(await projects(second), ["from-first", "library"]);

    const api = async (path: string): Promise<unknown> => {
      const url = `http://127.0.0.1:${first.ready.listen.port}/api/v2.0/system/${path}`;
      return (await fetch(url, { headers: { authorization } })).json();
    };
    // On a busy machine, a report or its probe of PD may time out.
    const isHealthy = async (): Promise<boolean> => {
      const { cluster } = (await api("kv")) as ApiKvStatus;
      const only = ((await api("kv/stores")) as ApiKvStore[])[0];
      const isUp = cluster?.stores_up === 1 && cluster.members[0]?.reachable === true;
      return isUp && only?.address === kv.ready.store && only.leaders === cluster.regions;
    };
    for (let tries = 1; !(await isHealthy()); tries += 1) {
      ok(tries < 300, "the cluster is never reported as healthy");
      await env.clock.sleep(200);
    }
    deepEqual(await api("p2p"), { supernodes: [] });
    deepEqual(await api("kv/restore-times"), { backups: [] });
    const { checks, findings } = (await api("health?refresh=true")) as ApiHealthReport;
    ok(checks.includes("kv-region-no-leader"));
    deepEqual(
      findings.filter(({ check }) => /^kv-(region|safe|store-down)/.test(check)),
      [],
    );

    await kv.stop();
    const asked = projects(first);
    kv = await startKv(kvData ?? "", kv.ready.pd);
    deepEqual(await asked, ["from-first", "library"]);
    await addProject(second, "from-second");
    deepEqual(await projects(first), ["from-first", "from-second", "library"]);
  } finally {
    await Promise.all([first.stop(), second.stop()]);
    await kv.stop();
  }
  const elsewhere = await startRegistry(firstData ?? "", "embedded").catch(String);
  match(String(elsewhere), /is in tikv:\/\/127\.0\.0\.1:\d+; start with --store tikv:/);
  await rm(root, { recursive: true });
});

test("a registry is alive but not ready while its cluster is down, and then recovers", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-outage-"));
  let kv = await startKv(join(root, "kv"), "127.0.0.1:0");
  const registry = await startRegistry(join(root, "data"), `tikv://${kv.ready.pd}`);
  const status = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${registry.ready.listen.port}${path}`);
    await response.arrayBuffer();
    return response.status;
  };
  try {
    await kv.stop();
    equal(await status("/readyz"), 503);
    equal(await status("/healthz"), 200);

    kv = await startKv(join(root, "kv"), kv.ready.pd);
    while ((await status("/readyz")) !== 200) equal(await status("/healthz"), 200);
    deepEqual(await projects(registry), ["library"]);
  } finally {
    await registry.stop();
    await kv.stop();
    await rm(root, { recursive: true });
  }
});

test("a password is reset in the cluster that the data directory remembers", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-reset-"));
  const kv = await startKv(join(root, "kv"), "127.0.0.1:0");
  const data = join(root, "data");
  const store = `tikv://${kv.ready.pd}`;
  await (await startRegistry(data, store)).stop();

  const resolved = resolveConfig([]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { config } = resolved.value;
  const asked = { config, dataDirectory: data, version: "1.2.3", user: "admin" };
  const reset = await resetPasswordOnHost(env, { ...asked, password: "battery-staple" });
  deepEqual(reset, { ok: true, value: null });

  const after = await startRegistry(data, store);
  const statusWith = async (password: string) => {
    const basic = Buffer.from(`admin:${password}`).toString("base64");
    const url = `http://127.0.0.1:${after.ready.listen.port}/api/v2.0/users/current`;
    return (await fetch(url, { headers: { authorization: `Basic ${basic}` } })).status;
  };
  try {
    deepEqual([await statusWith(adminPassword), await statusWith("battery-staple")], [401, 200]);
  } finally {
    await after.stop();
    await kv.stop();
    await rm(root, { recursive: true });
  }
});

const manifestType = "application/vnd.oci.image.manifest.v1+json";

/** One blob that is configuration and layer. Returns what a pull of the manifest is to give. */
async function pushImage({ ready }: Running<RegistryReady>, content: string): Promise<string> {
  const base = `http://127.0.0.1:${ready.listen.port}/v2/library/app`;
  const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;
  const push = (url: string, method: string, body: string, type: string) =>
    fetch(url, { method, body, headers: { authorization, "content-type": type } });
  const bytes = "application/octet-stream";
  const blob = await push(`${base}/blobs/uploads/?digest=${digest}`, "POST", content, bytes);
  equal(blob.status, 201);
  const part = { mediaType: "application/vnd.oci.image.config.v1+json", digest };
  const config = { ...part, size: content.length };
  const layer = { ...config, mediaType: "application/vnd.oci.image.layer.v1.tar" };
  const parts = { schemaVersion: 2, mediaType: manifestType, config, layers: [layer] };
  const manifest = JSON.stringify(parts);
  equal((await push(`${base}/manifests/1`, "PUT", manifest, manifestType)).status, 201);
  return manifest;
}

/** The manifest, and the content of its layer. */
async function pullImage({ ready }: Running<RegistryReady>): Promise<readonly string[]> {
  const base = `http://127.0.0.1:${ready.listen.port}/v2/library/app`;
  const headers = { authorization, accept: manifestType };
  const manifest = await (await fetch(`${base}/manifests/1`, { headers })).text();
  const [layer] = JSON.parse(manifest).layers;
  const blob = await fetch(`${base}/blobs/${layer.digest}`, { headers });
  return [manifest, await blob.text()];
}

test("an adopted registry serves its images from its cluster, and joins no other", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-adopted-"));
  const path = join(root, "data");
  const before = await startRegistry(path, "embedded");
  const manifest = await pushImage(before, "a layer");
  await before.stop();

  const adopted = await adoptDataDirectory(env, { path, version: "1.2.3" });
  if (!adopted.ok) throw new Error(adopted.error);
  const other = await startKv(join(root, "other"), "127.0.0.1:0");
  const lost = await startRegistry(path, `tikv://${other.ready.pd}`).catch(String);
  match(String(lost), /is in another cluster/);
  await unlink(join(path, "STORE"));
  const blobsAlone = await startRegistry(path, `tikv://${other.ready.pd}`).catch(String);
  match(String(blobsAlone), /contains blobs, but their metadata is missing/);
  await other.stop();

  await unlink(join(adopted.value.node, "FORMAT"));
  equal((await adoptDataDirectory(env, { path, version: "1.2.3" })).ok, true);
  const kv = await startKv(adopted.value.node, "127.0.0.1:0");
  const after = await startRegistry(path, `tikv://${kv.ready.pd}`);
  try {
    deepEqual(await pullImage(after), [manifest, "a layer"]);
    await pushImage(after, "another layer");
    equal((await pullImage(after))[1], "another layer");
  } finally {
    await after.stop();
    await kv.stop();
    await rm(root, { recursive: true });
  }
});

test("an adopted registry with S3 is joined only by registries with the same blobs", async (t) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-adopted-"));
  const s3 = await startTestS3(env.clock, { bucket: "images", accessKeyId: "AKID" });
  const running: Pick<Running<unknown>, "stop">[] = [];
  t.after(async () => {
    for (const role of running.reverse()) await role.stop();
    await s3.close();
    await rm(root, { recursive: true });
  });
  const bucket = {
    SAMPAN_BLOBS: "s3://images/eu",
    SAMPAN_S3_ENDPOINT: s3.endpoint,
    SAMPAN_S3_ACCESS_KEY: "AKID",
    SAMPAN_S3_SECRET_KEY: "secret",
  };
  const start = async (name: string, store: string, variables: Record<string, string>) => {
    const registry = await startRegistry(join(root, name), store, env, variables);
    running.push(registry);
    return registry;
  };
  const before = await start("first", "embedded", bucket);
  const manifest = await pushImage(before, "a layer");
  await before.stop();
  const adopted = await adoptDataDirectory(env, { path: join(root, "first"), version: "1.2.3" });
  if (!adopted.ok) throw new Error(adopted.error);
  const kv = await startKv(adopted.value.node, "127.0.0.1:0");
  running.push(kv);
  const store = `tikv://${kv.ready.pd}`;
  await start("first", store, bucket);

  const forgotten = await start("second", store, {}).catch(String);
  match(String(forgotten), /start with --blobs s3:\/\/images\/eu\//);
  deepEqual(await pullImage(await start("second", store, bucket)), [manifest, "a layer"]);
});

test("a registry that starts before its cluster waits for it", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-cluster-"));
  const pd = `127.0.0.1:${await freePort()}`;
  let logged = "";
  const stream = {
    write(line: string) {
      logged += line;
    },
  };
  const logging = createNodeEnv({
    service: "test",
    log: { level: "warn", format: "json", stream },
  });
  const starting = startRegistry(join(root, "registry"), `tikv://${pd}`, logging);
  while (!logged.includes("waiting for the metadata cluster")) {
    await Promise.race([starting, env.clock.sleep(50)]);
  }
  const kv = await startKv(join(root, "kv"), pd);
  const registry = await starting;
  try {
    deepEqual(await projects(registry), ["library"]);
  } finally {
    await registry.stop();
    await kv.stop();
    await rm(root, { recursive: true });
  }
});
