// A whole registry in memory, with an advisory feed in a temporary directory. For tests of scanning.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { mediaTypes } from "@sampan/oci/model";
import { osvRecord, type TestAdvisory, writeFeed } from "@sampan/scanner/testing";
import { answerFaults } from "../../../access/api/testing/answer-faults.ts";
import type { Answer, Given } from "../../../access/api/testing/api-world.ts";
import {
  type Content,
  type Pushed,
  pushContent,
  pushJson,
} from "../../../access/api/testing/content.ts";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { readBlobBody } from "../../../base/blobs/whole-body.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import {
  type ApiReport,
  type ApiScanSummary,
  reportMediaTypes,
} from "../../../base/schema/index.ts";
import { createHttpServer, initialise } from "../../../index.ts";
import { createRegistry } from "../../../registry.ts";
import { startUpdate } from "../../advisories/schedule.core.ts";
import { runUpdate } from "../../advisories/update.ts";
import { changeUpdateState } from "../../advisories/update-state.store.ts";

export const artifacts = "/projects/library/repositories/app/artifacts";

export interface ScanWorld {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
  /** The directory of the advisory feed. */
  readonly feed: string;
  /** Sends `GET /path` below /api/v2.0, and checks the response against the API's description. */
  call(what: string, given?: Given): Promise<Answer>;
  /** Pushes an image to library/app. Each call gives a new manifest. */
  image(layers: readonly Content[], tags?: readonly string[]): Promise<Pushed>;
  index(children: readonly object[]): Promise<Pushed>;
  /** Replaces an ecosystem's records in the feed, and loads them. */
  publish(ecosystem: string, advisories: readonly TestAdvisory[]): Promise<void>;
  /** Requests a scan, and waits for its end. */
  scan(artifact: Pushed): Promise<ApiScanSummary>;
  overview(artifact: Pushed): Promise<ApiScanSummary | undefined>;
  /** Waits until the artifact's overview satisfies the condition. */
  settle(artifact: Pushed, holds: (overview: ApiScanSummary) => boolean): Promise<ApiScanSummary>;
  report(artifact: Pushed): Promise<ApiReport | undefined>;
  /** How often the content has been read from the blob store. */
  reads(content: Content): number;
  /** Blocks the reads of the content until the returned function is called. */
  hold(content: Content): () => void;
  /** Makes further reads of the content fail. */
  fail(content: Content): void;
  /** Replaces the registry by a new one on the same store. `whileStopped` runs in between. */
  restart(whileStopped?: () => Promise<void>): Promise<void>;
}

export async function waitFor<T>(env: Env, find: () => Promise<T | undefined | false>): Promise<T> {
  // Matching the largest test image takes a minute on a busy machine.
  const deadlineMs = env.clock.monotonic() + 240_000;
  for (;;) {
    const found = await find();
    if (found !== undefined && found !== false) return found;
    assert.ok(env.clock.monotonic() < deadlineMs, "the condition did not hold in time");
    await env.clock.sleep(40);
  }
}

export const hasEnded = ({ end_time }: ApiScanSummary): boolean => end_time !== undefined;

/** With `loadsFeed` the registry reads the feed itself. Otherwise only `publish` loads it. */
export function check(
  sentence: string,
  body: (world: ScanWorld) => Promise<void>,
  { loadsFeed = false } = {},
): void {
  test(sentence, async () => {
    const stream = { write: () => undefined };
    const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
    const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
    assert.ok((await initialise(env, store, { adminPassword: "correct-horse-1" })).ok);
    const { blobs, reads, hold, fail } = observedBlobs(env);
    const feed = await mkdtemp(join(tmpdir(), "sampan-feed-"));
    const advisoryFeed = loadsFeed ? feed : null;
    let running = await start(env, { store, blobs }, advisoryFeed);
    let pushes = 0;
    const world: ScanWorld = {
      env,
      store,
      blobs,
      feed,
      reads,
      hold,
      fail,
      call: (what, given) => send(running.origin, what, given),
      image(layers, tags) {
        pushes += 1;
        const config = { mediaType: mediaTypes.ociConfig, bytes: `{"author":"${pushes}"}` };
        return pushContent({ store, blobs }, { config, layers }, tags);
      },
      index: (manifests) => pushJson({ store }, mediaTypes.ociIndex, { manifests }),
      async publish(ecosystem, advisories) {
        await writeFeed(feed, { [ecosystem]: advisories.map(osvRecord) }, ["archive"]);
        const lease = { ecosystem, token: env.random.uuid(), turns: new Mutex() };
        await changeUpdateState(store, ecosystem, (state) =>
          startUpdate(state, lease.token, env.clock.now()),
        );
        const task = { feed: { location: feed, spoolDirectory: undefined }, lease, isFull: true };
        await runUpdate(env, store, task, new AbortController().signal);
      },
      async scan(artifact) {
        const started = await world.call(`POST ${artifacts}/${artifact.digest}/scan`);
        assert.equal(started.status, 202, started.text);
        return world.settle(artifact, hasEnded);
      },
      async overview({ digest }) {
        const { json } = await world.call(`GET ${artifacts}/${digest}?with_scan_overview=true`);
        return json.scan_overview?.[reportMediaTypes[0]];
      },
      settle: (artifact, holds) =>
        waitFor(env, async () => {
          const overview = await world.overview(artifact);
          return overview !== undefined && holds(overview) && overview;
        }),
      async report({ digest }) {
        const { json } = await world.call(`GET ${artifacts}/${digest}/additions/vulnerabilities`);
        return json[reportMediaTypes[0]];
      },
      async restart(whileStopped) {
        await running.stop();
        try {
          await whileStopped?.();
        } finally {
          running = await start(env, { store, blobs }, advisoryFeed);
        }
      },
    };
    try {
      await body(world);
      assert.deepEqual(await withSnapshot(store, brokenInvariants), []);
    } finally {
      await running.stop();
      await store.close();
      await rm(feed, { recursive: true, force: true });
    }
  });
}

async function start(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  advisoryFeed: string | null,
): Promise<{ readonly origin: string; stop(): Promise<void> }> {
  const registry = createRegistry(env, deps, {
    version: "1.2.3",
    externalUrl: null,
    auth: "none",
    uploadExpiryMs: 60_000,
    graceMs: 60_000,
    instance: "test",
    hashWorkers: 0,
    advisoryFeed,
  });
  await registry.ready();
  // The client shares this thread, which a large match can hold for a long time on a busy machine.
  const server = createHttpServer(env, registry, { stallMs: 600_000, headMs: 600_000 });
  server.keepAliveTimeout = 0;
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const end = new AbortController();
  setMaxListeners(0, end.signal);
  const running = registry.run(end.signal);
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async stop() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
      end.abort();
      await running;
      await registry.close();
    },
  };
}

async function send(origin: string, what: string, given: Given = {}): Promise<Answer> {
  const [method = "GET", path = ""] = what.split(" ", 2);
  const url = `/api/v2.0${path}`;
  const json = given.body === undefined ? {} : { "Content-Type": "application/json" };
  const response = await fetch(origin + url, {
    method,
    headers: { ...json, ...given.headers },
    body: given.body === undefined ? null : JSON.stringify(given.body),
  });
  const { status, headers } = response;
  const text = await response.text();
  assert.deepEqual(answerFaults({ method, url, status, headers, text }), [], what);
  const isJson = text !== "" && headers.get("content-type")?.includes("json");
  return { status, headers, text, json: isJson ? JSON.parse(text) : null };
}

function observedBlobs(env: Env): Pick<ScanWorld, "blobs" | "reads" | "hold" | "fail"> {
  const inner = createMemoryBlobs(env);
  const counts = new Map<string, number>();
  const held = new Map<string, Promise<void>>();
  const failing = new Set<string>();
  const nameOf = (bytes: Uint8Array | string) => Buffer.from(bytes as string).toString("latin1");
  const body: BlobStore["body"] = (location, range) => ({
    type: "stream",
    bytes: range.end - range.start,
    async open() {
      const bytes = await readBlobBody(inner.body(location, range));
      const name = nameOf(bytes);
      counts.set(name, (counts.get(name) ?? 0) + 1);
      await held.get(name);
      if (failing.has(name)) throw new Error("the disk failed");
      return (async function* () {
        yield bytes;
      })();
    },
  });
  return {
    blobs: new Proxy(inner, {
      get(target, name) {
        const member = name === "body" ? body : Reflect.get(target, name);
        return typeof member === "function" ? member.bind(target) : member;
      },
    }),
    reads: ({ bytes }) => counts.get(nameOf(bytes)) ?? 0,
    fail: ({ bytes }) => void failing.add(nameOf(bytes)),
    hold({ bytes }) {
      let release = (): void => undefined;
      held.set(
        nameOf(bytes),
        new Promise((resolve) => {
          release = resolve;
        }),
      );
      return release;
    },
  };
}
