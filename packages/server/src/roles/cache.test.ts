// The caches of a real supernode and its agents: during a registry outage, and under the operator's
// commands.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { layerVersions } from "@sampan/delta/testing";
import { assert, type Result } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { readPublicRecords } from "@sampan/p2p/source";
import { resolveAgentConfig } from "../config/agent-config.ts";
import { agentSettings } from "../config/agent-settings.ts";
import { readFlags, resolveConfig } from "../config/config.ts";
import { type AgentReady, runAgent } from "./agent.ts";
import { listCache, removeFromCache } from "./cache.ts";
import { createJoinToken } from "./join-token.ts";
import { runSupernode } from "./supernode.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const free = "127.0.0.1:0";
const mediaType = "application/vnd.oci.image.manifest.v1+json";

const token = "Bearer good";
const login = `Basic ${btoa("robot:example-password")}`;

const layer = randomBytes(300_000);
const config = Buffer.from("{}");
const describe = (bytes: Buffer) => ({
  mediaType: "a/b",
  digest: computeDigest(bytes),
  size: bytes.length,
});
const manifestOf = (only: Buffer): Buffer =>
  Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType,
      config: describe(config),
      layers: [describe(only)],
    }),
  );
const manifest = manifestOf(layer);
const byDigest = `manifests/${computeDigest(manifest)}`;
const layerPath = `blobs/${computeDigest(layer)}`;
const image = new Map([
  ["manifests/v1", manifest],
  [byDigest, manifest],
  [`blobs/${computeDigest(config)}`, config],
  [layerPath, layer],
]);

function value<Value>(result: Result<Value, unknown>): Value {
  assert(result.ok, JSON.stringify(result));
  return result.value;
}

async function createCluster(
  context: TestContext,
  shared: { readonly offlineLoginMaxAge?: string } = {},
) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-cache-"));
  // A registry that serves the image in every repository, or else fails with `origin.status`.
  const origin = { status: 200, paths: new Map(image) };
  const server = createServer(({ headers, url = "" }, response) => {
    const [, , repository, ...path] = url.split("/");
    const isDenied =
      repository === "private" && ![token, login].includes(headers.authorization ?? "");
    const body = origin.paths.get(path.join("/")) ?? Buffer.alloc(0);
    const known = { "content-type": mediaType, "content-length": body.length };
    response.setHeader("docker-distribution-api-version", "registry/2.0");
    if (origin.status !== 200) response.writeHead(origin.status).end();
    else if (isDenied) response.writeHead(401, { "www-authenticate": "Basic" }).end();
    else response.writeHead(200, known).end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const registry = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stops: (() => Promise<unknown>)[] = [];
  const stopAll = async () => void (await Promise.all(stops.splice(0).map((stop) => stop())));
  context.after(async () => {
    await stopAll();
    server.close();
    await rm(directory, { recursive: true });
  });

  type Run<Ready> = (
    show: (ready: Ready) => void,
    signal: AbortSignal,
  ) => ReturnType<typeof runAgent>;
  const start = <Ready>(run: Run<Ready>) =>
    new Promise<Ready>((resolve, reject) => {
      const stopping = new AbortController();
      const running = run(resolve, stopping.signal).then(value).catch(reject);
      stops.push(() => {
        stopping.abort();
        return running;
      });
    });
  const common = (name: string) => {
    return {
      version: "1.2.3",
      data: { path: join(directory, name), create: "directory" } as const,
    };
  };
  const supernodeFlags = readFlags({ supernodeListen: free, adminListen: "off", ...shared });
  const supernodeConfig = value(resolveConfig([supernodeFlags])).config;
  let address = free;

  return {
    origin,
    registry,
    stopAll,
    at: (name: string) => {
      const role = name === "supernode" ? "supernode" : "agent";
      return { role, dataDirectory: join(directory, name) } as const;
    },
    async supernode() {
      address = await start<string>((show, signal) => {
        const write = (line: string): void => {
          const logged = JSON.parse(line);
          if (logged.msg === "ready") show(logged.supernode);
        };
        const log = { level: "info", format: "json", stream: { write } } as const;
        const role = { ...common("supernode"), config: supernodeConfig };
        return runSupernode(createNodeEnv({ service: "test", log }), role, signal);
      });
    },
    /** Returns a function that pulls the image and returns the status of each request. */
    async agent(
      name: string,
      more: { readonly offlineTagMaxAge?: string; readonly downloadLimit?: string } = {},
    ) {
      const flags = { listen: free, piecesListen: free, adminListen: "off", ...shared, ...more };
      const { config } = value(resolveAgentConfig([readFlags(flags, agentSettings)]));
      const issuer = { dataDirectory: join(directory, "supernode"), config: supernodeConfig };
      const { token: joinToken } = value(
        await createJoinToken(env, { ...issuer, lifeMs: 600_000 }),
      );
      const role = { ...common(name), config, join: { addresses: [address], token: joinToken } };
      const { listen } = await start<AgentReady>((showReady, signal) => {
        return runAgent(env, { ...role, showReady }, signal);
      });
      return async (repository = "app", paths = [...image.keys()], authorization = token) => {
        const headers = repository === "private" ? { authorization } : {};
        const statuses: number[] = [];
        for (const path of paths) {
          const url = `http://127.0.0.1:${listen.port}/v2/${repository}/${path}?ns=${registry}`;
          const response = await fetch(url, { headers });
          const body = Buffer.from(await response.arrayBuffer());
          if (response.ok) ok(origin.paths.get(path)?.equals(body), path);
          statuses.push(response.status);
        }
        return statuses;
      };
    },
  };
}

test("public images outlast an outage and a restart, until they are refused", async (context) => {
  const cluster = await createCluster(context);
  await cluster.supernode();
  const before = await cluster.agent("a");
  deepEqual(await before(), [200, 200, 200, 200]);
  deepEqual(await before("private"), [200, 200, 200, 200]);
  await cluster.stopAll();

  cluster.origin.status = 503;
  const alone = await cluster.agent("a", { offlineTagMaxAge: "1h" });
  deepEqual(await alone(), [200, 200, 200, 200]);
  deepEqual(await alone("private"), [503, 503, 503, 503]);
  cluster.origin.status = 412;
  deepEqual(await alone("app", [byDigest]), [412]);
  cluster.origin.status = 503;
  deepEqual(await alone(), [503, 503, 503, 503]);

  await cluster.supernode();
  const empty = await cluster.agent("b");
  deepEqual(await empty(), [200, 200, 200, 200]);
  deepEqual(await empty("private"), [503, 503, 503, 503]);
});

test("private images outlast an outage and a restart, and no password is stored", async (context) => {
  const cluster = await createCluster(context, { offlineLoginMaxAge: "1h" });
  const all = [...image.keys()];
  await cluster.supernode();
  deepEqual(await (await cluster.agent("a"))("private", all, login), [200, 200, 200, 200]);
  await cluster.stopAll();
  for (const name of ["a", "supernode"]) {
    const cache = join(cluster.at(name).dataDirectory, "pieces");
    deepEqual(await readPublicRecords(cache), []);
    const [file = "", ...others] = await readdir(join(cache, "logins"));
    const stored = JSON.parse(await readFile(join(cache, "logins", file), "utf8"));
    deepEqual(
      [Object.keys(stored).sort(), others],
      [["atMs", "hash", "isAllowed", "repository", "salt"], []],
    );
  }

  cluster.origin.status = 503;
  const alone = await cluster.agent("a");
  deepEqual(await alone("private", all, login), [200, 200, 200, 200]);
  await cluster.stopAll();
  await cluster.supernode();
  const empty = await cluster.agent("b");
  deepEqual(await empty("private", all, login), [200, 200, 200, 200]);
  for (const other of [token, `Basic ${btoa("robot:wrong")}`]) {
    deepEqual(await empty("private", all, other), [503, 503, 503, 503]);
  }
});

test("items are listed, and removed from running nodes", async (context) => {
  const cluster = await createCluster(context);
  await cluster.supernode();
  const pull = await cluster.agent("a");
  await pull();
  const remove = (name: string, items: readonly string[] | "all") => {
    return removeFromCache({ ...cluster.at(name), items, waitMs: 60_000 });
  };
  const digest = computeDigest(layer);
  match(JSON.stringify(await remove("a", [digest, "../x"])), /is not a digest/);
  match(JSON.stringify(await remove("a", ["0".repeat(20)])), /no cached item matches/);
  deepEqual(value(await remove("a", [digest.slice(7, 19)])), { removed: [digest], pending: [] });

  const name = `${cluster.registry}/app`;
  const items = value(await listCache(cluster.at("a"))).sort((a, b) => a.bytes - b.bytes);
  deepEqual(
    items.map(({ bytes, names, type }) => [type, bytes, names]),
    [
      ["blob", config.length, [name, `${name}:v1`]],
      ["manifest", manifest.length, [name, `${name}:v1`]],
    ],
  );
  equal(value(await remove("supernode", "all")).removed.length, 3);
  deepEqual(value(await listCache(cluster.at("supernode"))), []);
  deepEqual(await pull("again", [layerPath]), [200]);
});

test("a private image's layer is listed with its names, also after a restart", async (context) => {
  const cluster = await createCluster(context);
  await cluster.supernode();
  await (await cluster.agent("a"))("private");
  await cluster.stopAll();
  await cluster.agent("a");
  const name = `${cluster.registry}/private`;
  const items = value(await listCache(cluster.at("a")));
  deepEqual(items.find(({ bytes }) => bytes === layer.length)?.names, [name, `${name}:v1`]);
});

test("removing a layer removes the deltas from it and to it", async (context) => {
  const cluster = await createCluster(context);
  await cluster.supernode();
  // The agent waits for the delta only as long as the whole layer would take.
  const pull = await cluster.agent("a", { downloadLimit: "128KiB" });
  const layers = layerVersions(env.random, 600_000);
  for (const [index, version] of layers.entries()) {
    const [tag, blob] = [`manifests/build${index}`, `blobs/${computeDigest(version)}`];
    const content = manifestOf(version);
    cluster.origin.paths.set(`manifests/${computeDigest(content)}`, content);
    cluster.origin.paths.set(tag, content).set(blob, version);
    deepEqual(await pull("app", [tag, blob]), [200, 200]);
  }
  for (const [index, name] of ["a", "supernode"].entries()) {
    const deltas = async (): Promise<string[]> =>
      value(await listCache(cluster.at(name))).flatMap(({ names, type }) =>
        type === "delta" ? names : [],
      );
    const [from, to] = layers.map((version) => computeDigest(version).slice(7, 23));
    deepEqual(await deltas(), [`from ${from} to ${to}`]);
    const items = layers.slice(index, index + 1).map((version) => computeDigest(version));
    value(await removeFromCache({ ...cluster.at(name), items, waitMs: 60_000 }));
    deepEqual(await deltas(), []);
  }
});
