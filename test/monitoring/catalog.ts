// Finds every metric by starting each role and recording what it declares.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { MetricOptions } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import { openBucketBlobs } from "@sampan/registry/blobs/s3";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { formatAddress, withMemoryBudget } from "@sampan/server/config";
import {
  anyPort,
  createQuietEnv,
  kvRole,
  registryRole,
  type Sandbox,
  startAgent,
  startSupernode,
} from "../compatibility/sandbox.ts";

export interface Metric extends MetricOptions {
  readonly type: keyof NodeEnv["metrics"];
  readonly processes: Set<string>;
}

export type Catalog = ReadonlyMap<string, Metric>;

export async function collectCatalog(sandbox: Sandbox): Promise<Catalog> {
  const catalog = new Map<string, Metric>();
  const envOf = (process: string): NodeEnv => {
    const env = createQuietEnv();
    const note = (type: Metric["type"], name: string, options: MetricOptions): MetricOptions => {
      const metric = catalog.get(name) ?? { ...options, type, processes: new Set() };
      assert.equal(metric.help, options.help, `${name} has two help texts`);
      catalog.set(name, metric);
      metric.processes.add(process);
      return options;
    };
    const metrics: NodeEnv["metrics"] = {
      counter: (name, options) => env.metrics.counter(name, note("counter", name, options)),
      gauge: (name, options) => env.metrics.gauge(name, note("gauge", name, options)),
      summary: (name, options) => env.metrics.summary(name, note("summary", name, options)),
      histogram: (name, options) => env.metrics.histogram(name, note("histogram", name, options)),
    };
    return process === "store" ? { ...env, metrics } : withMemoryBudget({ ...env, metrics });
  };
  const data = (name: string) => join(sandbox.directory, name);

  const flags = {
    auth: "none",
    supernodeListen: "off",
    backupTo: data("backups"),
    harborMetrics: "true",
  };
  const registry = await sandbox.start(registryRole(envOf("registry"), data("registry"), flags));
  const up = await sandbox.start(registryRole(createQuietEnv(), data("up"), { auth: "none" }));
  await useProxyCache(
    `http://${formatAddress(registry.listen)}`,
    `http://${formatAddress(up.listen)}`,
  );
  await useS3(envOf("registry"));
  assert.ok(registry.adminListen !== null);
  const adminPorts = [
    `http://${formatAddress(registry.adminListen)}`,
    await startSupernode(sandbox, envOf("supernode")),
    await startAgent(sandbox, up, envOf("agent"), { proxyListen: anyPort }),
    (await sandbox.start(kvRole(data("kv"), {}, envOf("store")))).status,
  ];
  for (const origin of adminPorts) await (await fetch(`${origin}/metrics`)).text();
  return catalog;
}

async function useS3(env: NodeEnv): Promise<void> {
  const [bucket, accessKeyId] = ["images", "AKID"];
  const s3 = await startTestS3(env.clock, { bucket, accessKeyId });
  const credentials = { accessKeyId, secretAccessKey: "secret" };
  const place = {
    bucket,
    region: "us-east-1",
    endpoint: s3.endpoint,
    pathStyle: true,
    credentials,
  };
  const opened = await openBucketBlobs(env, {
    place,
    prefix: "",
    owner: "test",
    redirectSeconds: null,
  });
  assert.ok(opened.ok);
  opened.value.close();
  await s3.close();
}

/** The proxy cache loads on the first request to one of its projects. */
async function useProxyCache(origin: string, upstream: string): Promise<void> {
  const create = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${origin}/api/v2.0/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 201, await response.text());
  };
  await create("registries", { name: "upstream", type: "docker-registry", url: upstream });
  await create("projects", { project_name: "cache", registry_id: 1 });
  await (await fetch(`${origin}/v2/cache/library/app/manifests/v1`)).text();
}
