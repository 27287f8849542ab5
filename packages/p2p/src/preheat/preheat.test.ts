import assert from "node:assert/strict";
import { test } from "node:test";
import { type Clock, err, IoError, ok } from "@sampan/env";
import {
  buildIndex,
  randomImage,
  seededRandom,
  type TestImage,
  type TestPlatform,
} from "@sampan/oci/testing";
import { MiB, runAgent } from "../agent/testing/parts.ts";
import { play, type VirtualCluster } from "../agent/testing/virtual-cluster.ts";
import { createMemoryPieces } from "../pieces/index.ts";
import type { Preheater, PreheatImage, PreheatRequest, PreheatStatus } from "../supernode/index.ts";
import type { MemoryNode } from "../wire/index.ts";

const repository = "library/app";
const all = { type: "all" } as const;
const random = seededRandom(7);
const image = randomImage(random, { layers: 2, layerBytes: 300_000 });

function put({ source }: VirtualCluster, { config, layers, manifest }: TestImage): void {
  for (const blob of [config, ...layers]) source.putBlob(repository, blob.bytes);
  source.putManifest(repository, "v1", manifest.bytes);
}

function app(changes: Partial<PreheatImage> = {}): PreheatImage {
  const name = { registry: "registry.example", repository, reference: "v1" };
  return { type: "image", ...name, credential: "", platforms: [], ...changes };
}

function start(preheat: Preheater, request: Partial<PreheatRequest> = {}): number {
  const started = preheat.start({ content: app(), scope: all, ...request });
  assert.ok(started.ok);
  return started.value;
}

async function finished(clock: Clock, preheat: Preheater, id: number): Promise<PreheatStatus> {
  for (;;) {
    const status = preheat.status(id);
    assert.ok(status !== null);
    if (status.finishedMs !== null) return status;
    await clock.sleep(500);
  }
}

function statesOf({ nodes }: PreheatStatus): string[] {
  return nodes.map(({ name, state }) => `${name} ${state}`).sort();
}

/** Starts an agent whose hello differs from the default. */
function agentWith(cluster: VirtualCluster, name: string, hello: Partial<MemoryNode>) {
  const { env } = cluster.world;
  const dialer = (own: MemoryNode) => cluster.network.dialer({ ...own, ...hello });
  const store = createMemoryPieces(env, { bytesMax: 8 * MiB });
  const network = { ...cluster.network, dialer };
  const settings = { name, store, supernodes: cluster.supernodes };
  return runAgent(env, { ...cluster, network }, settings);
}

/** Makes the registry fail every read of a layer's content. */
function breakReads({ source }: VirtualCluster): void {
  source.fault = (asked) => {
    if (/^read \d+-\d{6}/.test(asked)) throw new IoError("unreachable", "the storage is down");
  };
}

test("after a preheat, agents serve a private image from their caches, only to its users", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    cluster.source.close(repository, "Bearer secret");
    const { preheat } = cluster.supernode().supernode;
    const agents = [cluster.agent("a"), cluster.agent("b")];
    await clock.sleep(1_000);
    const denied = await finished(clock, preheat, start(preheat));
    assert.match(denied.error ?? "", /UNAUTHORIZED.*check the credentials/);

    const content = app({ credential: "Bearer secret" });
    const status = await finished(clock, preheat, start(preheat, { content }));
    assert.deepEqual(statesOf(status), ["a succeeded", "b succeeded"]);
    const bytes = [image.config, ...image.layers].reduce((sum, one) => sum + one.bytes.length, 0);
    assert.deepEqual([status.nodes[0]?.bytesDone, status.nodes[0]?.bytesTotal], [bytes, bytes]);
    assert.doesNotMatch(JSON.stringify(preheat.list()), /secret/);
    for (const { agent, get } of agents) {
      const before = [agent.received(), cluster.source.sentBytes];
      for (const { bytes: expected, digest } of [image.config, ...image.layers]) {
        assert.equal((await get(digest)).status, 401);
        const got = await get(digest, { headers: { authorization: "Bearer secret" } });
        assert.ok(got.body.equals(expected));
      }
      assert.deepEqual([agent.received(), cluster.source.sentBytes], before);
    }
  }));

test("nodes get a renewed pull token instead of the password", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    const { source } = cluster;
    const { find, manifest, read } = source;
    const password = "Basic dXNlcjpwYXNz";
    const seen = new Set<string>();
    let token = "Bearer first";
    source.pullCredential = async () => token;
    source.manifest = (wanted, signal) => {
      const isTag = wanted.reference === "v1" && wanted.credential === password;
      return manifest(isTag ? { ...wanted, credential: token } : wanted, signal);
    };
    source.find = (wanted, signal) => {
      seen.add(wanted.credential);
      return find(wanted, signal);
    };
    source.read = (wanted, range, signal) => {
      seen.add(wanted.credential);
      return read(wanted, range, signal);
    };
    source.close(repository, token);
    breakReads(cluster);
    const { preheat } = cluster.supernode().supernode;
    cluster.agent("a");
    await clock.sleep(1_000);
    const id = start(preheat, { content: app({ credential: password }) });
    await clock.sleep(2_000);
    token = "Bearer second";
    source.close(repository, token);
    source.fault = () => undefined;
    assert.equal((await finished(clock, preheat, id)).error, null);
    seen.delete("");
    assert.deepEqual([...seen], ["Bearer first", "Bearer second"]);
  }));

test("a job selects a zone, and skips temporary peers", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    const { preheat } = cluster.supernode().supernode;
    const agents = [
      agentWith(cluster, "rack", { zone: "eu/rack-1" }),
      agentWith(cluster, "dfget", { zone: "eu", isTemporary: true }),
      agentWith(cluster, "far", { zone: "eu-2" }),
    ];
    await clock.sleep(1_000);
    const inZone = (zone: string) => {
      return finished(clock, preheat, start(preheat, { scope: { type: "zone", zone } }));
    };
    const status = await inZone("eu");
    assert.equal(status.state, "succeeded");
    assert.deepEqual(statesOf(status), ["dfget skipped", "rack succeeded"]);
    assert.match((await inZone("us")).error ?? "", /no agent is connected in zone "us"/);
    await Promise.all(agents.map((agent) => agent.stop()));
  }));

test("an agent takes its own platform from an index, unless the job names platforms", () =>
  play(async (cluster, clock) => {
    const of = (platform: TestPlatform) => {
      return randomImage(random, { layers: 1, layerBytes: 300_000, platform });
    };
    const own = of({ os: "linux", architecture: process.arch.replace("x64", "amd64") });
    const other = of({ os: "plan9", architecture: "mips" });
    for (const each of [own, other]) put(cluster, each);
    const index = buildIndex([other, own]).manifest;
    const { source } = cluster;
    source.putManifest(repository, "v1", index.bytes);
    const { manifest } = source;
    source.manifest = async (wanted, signal) => {
      const found = await manifest(wanted, signal);
      const isIndex = found.ok && found.value.digest === index.digest;
      return isIndex ? ok({ ...found.value, mediaType: index.mediaType }) : found;
    };
    const { preheat } = cluster.supernode().supernode;
    const { pieces } = cluster.agent("a");
    await clock.sleep(1_000);
    const load = (platforms: string[]) => {
      return finished(clock, preheat, start(preheat, { content: app({ platforms }) }));
    };
    const has = ({ layers }: TestImage) => {
      return pieces.list().some(({ digest, proved }) => proved && digest === layers[0]?.digest);
    };
    await load([]);
    assert.deepEqual([has(own), has(other)], [true, false]);
    assert.match(
      (await load(["aix/ppc"])).error ?? "",
      /no image for aix\/ppc; it has plan9\/mips/,
    );
    await load(["all"]);
    assert.ok(has(other));
  }));

test("the supernode scope fills every supernode, and a later pull reads no layer upstream", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    const { preheat } = cluster.supernode().supernode;
    const second = cluster.supernode("second", ["supernode:8002"]).supernode;
    const agent = cluster.agent("a");
    await clock.sleep(1_000);
    // The link between the supernodes must outlast the exchange of their lists.
    breakReads(cluster);
    const id = start(preheat, { scope: { type: "supernode" } });
    await clock.sleep(6_000);
    cluster.source.fault = () => undefined;
    const status = await finished(clock, preheat, id);
    assert.deepEqual(statesOf(status), ["second:8002 succeeded", "supernode succeeded"]);
    assert.equal(second.status().cache.blobs, 2);
    assert.deepEqual(agent.pieces.list(), []);
    breakReads(cluster);
    for (const { digest } of image.layers) assert.equal((await agent.get(digest)).status, 200);
  }));

test("a file is preheated to the supernode and to the agents", () =>
  play(async (cluster, clock) => {
    const url = "https://files.example/model.bin";
    const bytes = random.bytes(600_000);
    cluster.files.put(url, bytes);
    const { preheat } = cluster.supernode().supernode;
    const { agent } = cluster.agent("a");
    await clock.sleep(1_000);
    const content = { type: "file", url: `${url}?key=secret`, headers: [] } as const;
    const file = { ...content, filteredQueryParams: [] };
    const scope = { type: "supernode" } as const;
    const first = await finished(clock, preheat, start(preheat, { content: file, scope }));
    assert.deepEqual([first.state, first.subject], ["succeeded", url]);
    assert.equal(cluster.files.counts.bytes, bytes.length);
    const second = await finished(clock, preheat, start(preheat, { content: file }));
    assert.deepEqual(statesOf(second), ["a succeeded"]);
    assert.equal(agent.received().supernode, bytes.length);
    assert.equal(cluster.files.counts.bytes, bytes.length);
    cluster.files.remove(url);
    const gone = await finished(clock, preheat, start(preheat, { content: file }));
    assert.match(gone.error ?? "", /^1 of 1 nodes failed; a: cannot read the file/);
  }));

test("a node fails if the image does not fit in its cache or it disconnects", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    const { preheat } = cluster.supernode().supernode;
    cluster.agent("small", undefined, 500_000);
    cluster.agent("roomy");
    const leaving = cluster.agent("leaving");
    await clock.sleep(1_000);
    breakReads(cluster);
    const id = start(preheat);
    await clock.sleep(1_000);
    await leaving.stop();
    cluster.source.fault = () => undefined;
    const status = await finished(clock, preheat, id);
    assert.deepEqual(statesOf(status), ["leaving failed", "roomy succeeded", "small failed"]);
    assert.match(status.error ?? "", /^2 of 3 nodes failed/);
  }));

test("cancellation, a timeout and a lasting outage stop the nodes' downloads", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    breakReads(cluster);
    const { preheat } = cluster.supernode().supernode;
    const { agent } = cluster.agent("a");
    await clock.sleep(1_000);
    const readers = () => [...agent.downloads()].reduce((sum, one) => sum + one.readers, 0);
    const cancelled = start(preheat);
    const timedOut = start(preheat, { timeoutMs: 3_000 });
    await clock.sleep(1_000);
    assert.equal(readers(), 4);
    assert.deepEqual([preheat.cancel(cancelled), preheat.cancel(cancelled)], [true, false]);
    assert.deepEqual(statesOf(await finished(clock, preheat, cancelled)), ["a cancelled"]);
    assert.equal((await finished(clock, preheat, timedOut)).error, "timed out after 3 s");
    await clock.sleep(100);
    assert.equal(readers(), 0);
    const stalled = await finished(clock, preheat, start(preheat));
    assert.match(stalled.error ?? "", /^1 of 1 nodes failed; a: /);
  }));

test("the queue and the history are bounded, and a restart does not reuse IDs", () =>
  play(async (cluster, clock) => {
    const first = cluster.supernode();
    const { preheat } = first.supernode;
    const ids = Array.from({ length: 256 }, () => start(preheat));
    assert.equal(preheat.list().filter(({ state }) => state === "running").length, 4);
    const full = preheat.start({ content: app(), scope: all });
    assert.equal(full.ok ? "started" : full.error.type, "busy");
    for (const id of ids) preheat.cancel(id);
    for (let count = 0; count < 745; count++) preheat.cancel(start(preheat));
    assert.equal(preheat.list().length, 1_000);
    assert.equal(preheat.status(ids[0] ?? 0), null);
    const last = start(preheat);
    await first.stop();
    await clock.sleep(2_000);
    assert.ok(start(cluster.supernode().supernode.preheat) > last);
  }));

test("requests that would not fit in a message or a header are rejected", () =>
  play(async (cluster) => {
    const { preheat } = cluster.supernode().supernode;
    const file = { type: "file", url: "https://a.example/b", headers: [] } as const;
    const contents = [
      app({ registry: "a b" }),
      app({ repository: "../x" }),
      app({ reference: "" }),
      app({ credential: "Bearer a\r\nb: c" }),
      app({ credential: "x".repeat(20_000) }),
      app({ platforms: ["amd64"] }),
      { ...file, url: "file:///etc/hosts", filteredQueryParams: [] },
      { ...file, filteredQueryParams: ["x".repeat(300)] },
    ];
    for (const content of contents) {
      const started = preheat.start({ content, scope: all });
      assert.equal(started.ok ? "started" : started.error.type, "invalid");
    }
  }));

test("a runtime pulls a private image with a password that ends with the pull", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    cluster.source.close(repository, "Bearer secret");
    const seen: unknown[] = [];
    let auth = "";
    cluster.runtime = {
      has: async (name) => name === `registry.example/library/app@${image.manifest.digest}`,
      pull: async (name, login) => {
        auth = `${login?.username}:${login?.password}`;
        seen.push(name, (await agent.manifest("v1")).headers["www-authenticate"]);
        const path = "/v2/library/app/manifests/v1?ns=other.example";
        for (const options of [{ auth }, { auth: `${auth}0` }, { auth, path }]) {
          seen.push((await agent.manifest("v1", options)).status);
        }
      },
    };
    const { preheat } = cluster.supernode().supernode;
    const agent = cluster.agent("a");
    await clock.sleep(1_000);
    for (const pull of [false, true]) {
      const content = app({ credential: "Bearer secret", pull });
      assert.equal((await finished(clock, preheat, start(preheat, { content }))).error, null);
    }
    const name = "registry.example/library/app:v1";
    assert.deepEqual(seen, [name, 'Basic realm="sampan-agent"', 200, 401, 401]);
    assert.equal((await agent.manifest("v1", { auth })).status, 401);
  }));

test("a pull fails on a node without a runtime, and if the tag moves", () =>
  play(async (cluster, clock) => {
    put(cluster, image);
    const { preheat } = cluster.supernode().supernode;
    cluster.agent("bare");
    cluster.runtime = { pull: async () => {}, has: async () => false };
    cluster.agent("moved");
    const others = [agentWith(cluster, "temporary", { isTemporary: true })];
    await clock.sleep(1_000);
    const content = app({ pull: true });
    const { nodes } = await finished(clock, preheat, start(preheat, { content }));
    assert.match(
      nodes
        .map(({ name, state, error }) => `${name} ${state} ${error}`)
        .sort()
        .join("\n"),
      /^bare failed .*-socket\nmoved failed .*has moved.*\ntemporary skipped/,
    );
    assert.ok(!preheat.start({ content, scope: { type: "supernode" } }).ok);
    assert.ok(!preheat.start({ content: { ...content, platforms: ["all"] }, scope: all }).ok);
    await Promise.all(others.map((agent) => agent.stop()));
  }));

test("a preheat sleeps through the waits that the registry announces", async () => {
  await play(async (cluster, clock) => {
    put(cluster, image);
    const { source } = cluster;
    const { find, manifest } = source;
    const begin = clock.monotonic();
    const limited = (untilMs: number) => {
      const retryAfterMs = Math.ceil(begin + untilMs - clock.monotonic());
      return retryAfterMs > 0
        ? err({ status: 429, challenge: null, message: "limit", retryAfterMs })
        : null;
    };
    source.manifest = async (...request) => limited(20_000) ?? manifest(...request);
    source.find = async (...request) => limited(90_000) ?? find(...request);
    const { preheat } = cluster.supernode().supernode;
    cluster.agent("a");
    await clock.sleep(1_000);
    const status = await finished(clock, preheat, start(preheat));
    assert.deepEqual(new Set(status.nodes.map(({ state }) => state)), new Set(["succeeded"]));
  });
});
