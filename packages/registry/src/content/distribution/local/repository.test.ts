// The local repository as both sides of a copy, on the simulated Env and the memory blob store.

import assert from "node:assert/strict";
import test from "node:test";
import { type Env, IoError } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import type { Digest, Reference, RepositoryName, Tag } from "@sampan/oci/model";
import {
  bytesSource,
  type CopySource,
  type CopyTarget,
  classifyError,
  classifyFailure,
  copyArtifact,
  createMountCache,
  type RemoteRepository,
  type UploadSessionStore,
} from "@sampan/oci/remote";
import {
  buildArtifact,
  content,
  randomImage,
  seededRandom,
  type TestImage,
} from "@sampan/oci/testing";
import { createAuth } from "../../../access/auth/auth.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { install } from "../../../operation/startup/installation.store.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { createImmutableRule } from "../../immutability/immutable-tags.store.ts";
import { createDistributionServices } from "../create.ts";

const random = seededRandom(1);
const one = randomImage(random, { layers: 1, layerBytes: 100_000 });
const two = randomImage(random, { layers: 1, layerBytes: 1_000 });
const layer = one.layers[0] ?? assert.fail();
const by = { actor: "admin", nowMs: 0 };
const tag = (text: string): Reference => ({ type: "tag", tag: text as Tag });
const observer = { planned: () => {}, moved: () => {}, finished: () => {} };

interface Site {
  readonly store: Store;
  open(name?: string): RemoteRepository;
  /** Loses everything that the /v2/ handlers hold in memory. */
  restart(): void;
}

async function createSite(env: Env): Promise<Site> {
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  assert.ok((await install(store, { adminPasswordHash: "none", nowMs: 0 })).ok);
  const blobs = createMemoryBlobs(env);
  const start = () =>
    createDistributionServices(
      env,
      {
        store,
        blobs,
        auth: createAuth(env, { store }, { mode: "token" }),
        originOf: () => "",
        pulls: { note: () => assert.fail("a pull was counted") },
        pullPolicy: { check: async () => ({ policy: "test", reason: "no pull is allowed" }) },
      },
      { uploadExpiryMs: 60_000, hashWorkers: 0, sparseIndexes: false },
    );
  let services = start();
  return {
    store,
    open: (name = "library/app") => services.localRepository(name as RepositoryName, "replicator"),
    restart() {
      services = start();
    },
  };
}

async function push(repository: RemoteRepository, image: TestImage, name?: string): Promise<void> {
  for (const blob of [...image.layers, image.config]) {
    assert.ok((await repository.pushBlob(blob.digest, bytesSource(blob.bytes))).ok);
  }
  const { digest } = image.manifest;
  const reference = name === undefined ? ({ type: "digest", digest } as const) : tag(name);
  assert.ok((await repository.putManifest(reference, image.manifest)).ok);
}

async function digestOf(repository: RemoteRepository, name = "v1"): Promise<Digest | null> {
  const head = await repository.headManifest(tag(name));
  return head.ok ? head.value.digest : null;
}

interface Scene {
  readonly env: Env;
  /** Has the image `one` as `library/app:v1`. */
  readonly from: Site;
  readonly to: Site;
  copy(target?: Partial<CopyTarget>, source?: Partial<CopySource>): ReturnType<typeof copyArtifact>;
}

function check(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const run = async (): Promise<void> => {
      const from = await createSite(world.process("from").env);
      const to = await createSite(world.process("to").env);
      await push(from.open(), one, "v1");
      const reference = tag("v1");
      const copy: Scene["copy"] = (target, source) =>
        copyArtifact(
          {
            repository: from.open(),
            reference,
            platform: null,
            referrers: true,
            verifyTag: true,
            signal: undefined,
            ...source,
          },
          {
            repository: to.open(),
            reference,
            mountFrom: null,
            blobsAtOnce: 2,
            existing: "replace",
            ...target,
          },
          observer,
        );
      await body({ env: world.env, from, to, copy });
      await from.store.close();
      await to.store.close();
    };
    await world.drive(run());
  });
}

async function succeeds(copying: ReturnType<Scene["copy"]>) {
  const copied = await copying;
  return copied.ok ? copied.value : assert.fail(copied.error.message);
}

async function fails(copying: ReturnType<Scene["copy"]>) {
  const copied = await copying;
  return copied.ok ? assert.fail("the copy succeeded") : classifyFailure(copied.error);
}

type Filter = (stream: AsyncIterable<Uint8Array>, start: number) => AsyncIterable<Uint8Array>;

/** Passes each download of `layer` through `filter`. */
function filtered(repository: RemoteRepository, filter: Filter): RemoteRepository {
  return {
    ...repository,
    async getBlob(digest, options) {
      const blob = await repository.getBlob(digest, options);
      if (!blob.ok || digest !== layer.digest) return blob;
      const stream = filter(blob.value.stream, options?.range?.start ?? 0);
      return { ok: true, value: { ...blob.value, stream } };
    },
  };
}

function createSessions(): UploadSessionStore & { readonly saved: Map<Digest, string> } {
  const saved = new Map<Digest, string>();
  return {
    saved,
    load: async (digest) => saved.get(digest) ?? null,
    save: async (digest, location) => void saved.set(digest, location),
    remove: async (digest) => void saved.delete(digest),
  };
}

check("a copy keeps the digest, names its actor and is skipped the next time", async (scene) => {
  assert.equal((await succeeds(scene.copy())).outcome, "copied");
  assert.equal(await digestOf(scene.to.open()), one.manifest.digest);
  const readActors = async () => {
    const rows = await withSnapshot(scene.to.store, (reader) =>
      reader.scan(outboxRows.range(), { limit: 100 }),
    );
    return rows.map(({ value }) => outboxRows.decode(value).actor);
  };
  const actors = await readActors();
  assert.equal(actors.at(-1), "replicator");
  assert.equal((await succeeds(scene.copy())).outcome, "present");
  assert.deepEqual(await readActors(), actors);
});

check("accessories that are added later are copied without the image", async (scene) => {
  await succeeds(scene.copy());
  const signature = buildArtifact("a/b", content("a/b", Buffer.from("signature")), one.manifest);
  const cosignTag = `${one.manifest.digest.replace(":", "-")}.sig`;
  await push(scene.from.open(), signature);
  await push(scene.from.open(), two, cosignTag);
  const report = await succeeds(scene.copy());
  assert.deepEqual([report.outcome, report.blobs.present], ["copied", 0]);
  const listed = await scene.to.open().listReferrers(one.manifest.digest);
  assert.ok(listed.ok);
  assert.ok(listed.value.descriptors.some(({ digest }) => digest === signature.manifest.digest));
  assert.equal(await digestOf(scene.to.open(), cosignTag), two.manifest.digest);
});

check("a tag with another digest is kept or replaced, as asked", async ({ to, copy }) => {
  await push(to.open(), two, "v1");
  assert.equal((await succeeds(copy({ existing: "keep" }))).outcome, "kept");
  assert.equal(await digestOf(to.open()), two.manifest.digest);
  assert.equal((await succeeds(copy())).outcome, "copied");
  assert.equal(await digestOf(to.open()), one.manifest.digest);
});

check("concurrent copies upload a shared blob once and mount it", async ({ to, copy }) => {
  const cache = createMountCache();
  const reports = await Promise.all(
    ["library/a", "library/b", "library/a"].map((name) => {
      const mounts = cache.forRepository(name as RepositoryName);
      return succeeds(copy({ repository: to.open(name), mounts }));
    }),
  );
  const sum = (outcome: "copied" | "mounted") =>
    reports.reduce((total, report) => total + report.blobs[outcome], 0);
  assert.deepEqual([sum("copied"), sum("mounted")], [2, 2]);
});

check("a bandwidth limit sets the duration of a copy", async ({ env, copy }) => {
  const startMs = env.clock.monotonic();
  const { bytes } = await succeeds(copy({ limiter: new RateLimiter(env.clock, 10_000) }));
  const virtualMs = env.clock.monotonic() - startMs;
  assert.ok(Math.abs(virtualMs - bytes / 10) < 500, `${bytes} bytes took ${virtualMs} ms`);
});

const chunkBytes = 80_000;

function sourceDown(): IoError {
  const cause = Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });
  return new IoError("unreachable", "the source is down", cause);
}

/** Fails a copy after 30,000 bytes of the layer, which are `damaged` if asked. */
async function interrupt({ from, to, copy }: Scene, damaged = false) {
  const sessions = createSessions();
  const repository = filtered(from.open(), async function* (_stream, start) {
    if (start === 0) yield damaged ? new Uint8Array(30_000) : layer.bytes.subarray(0, 30_000);
    throw sourceDown();
  });
  await assert.rejects(
    copy({ sessions, chunkBytes }, { repository }),
    (error) => classifyError(error).retryable,
  );
  assert.equal(await digestOf(to.open()), null);
  to.restart();
  return sessions;
}

/** Completes the copy, and returns the offsets from which the layer was read. */
async function resume({ from, to, copy }: Scene, sessions: UploadSessionStore): Promise<number[]> {
  const starts: number[] = [];
  const repository = filtered(from.open(), (stream, start) => {
    starts.push(start);
    return stream;
  });
  await succeeds(copy({ sessions, chunkBytes }, { repository }));
  assert.equal(await digestOf(to.open()), one.manifest.digest);
  assert.equal(await sessions.load(layer.digest), null);
  return starts;
}

check("a blob resumes where it broke off, after a restart of both sides", async (scene) => {
  assert.deepEqual(await resume(scene, await interrupt(scene)), [30_000]);
});

check("a blob starts again if its session is lost, foreign or invalid", async (scene) => {
  const sessions = await interrupt(scene);
  const saved = sessions.saved.get(layer.digest) ?? assert.fail();
  const lost = saved.replace(/[0-9a-f]{12}$/, "0".repeat(12));
  for (const location of [lost, saved.replace("this-registry", "other"), "not a URL"]) {
    await sessions.save(layer.digest, location);
    assert.deepEqual(await resume(scene, sessions), [0, chunkBytes]);
    const target = scene.to.open();
    assert.ok((await target.deleteManifest({ type: "digest", digest: one.manifest.digest })).ok);
    await target.deleteBlob(layer.digest);
  }
});

check("a blob starts again if the bytes before the break were wrong", async (scene) => {
  assert.deepEqual(await resume(scene, await interrupt(scene, true)), [30_000, 0, chunkBytes]);
});

check("wrong bytes from the source fail permanently and leave no tag", async (scene) => {
  const repository = filtered(scene.from.open(), async function* (stream) {
    for await (const chunk of stream) yield new Uint8Array(chunk.length);
  });
  const sessions = createSessions();
  await assert.rejects(scene.copy({ sessions, chunkBytes }, { repository }), (error) => {
    const { retryable, message } = classifyError(error);
    return !retryable && message.startsWith("digest mismatch: the content from the source");
  });
  assert.equal(await digestOf(scene.to.open()), null);
  assert.equal(sessions.saved.size, 0);
});

check("a tag that moves during the copy fails it until the next attempt", async (scene) => {
  const repository = filtered(scene.from.open(), async function* (stream) {
    await push(scene.from.open(), two, "v1");
    yield* stream;
  });
  const { retryable, message } = await fails(scene.copy({}, { repository }));
  assert.match(message, /^the tag v1 moved from sha256:\w+ to sha256:\w+ at the source/);
  assert.ok(retryable);
  assert.equal(await digestOf(scene.to.open()), null);
  assert.equal((await succeeds(scene.copy())).digest, two.manifest.digest);
});

check("a missing project, a full quota and read-only mode can be retried", async ({ to, copy }) => {
  const refuses = async (name: string, pattern: RegExp): Promise<void> => {
    const { retryable, message } = await fails(copy({ repository: to.open(name) }));
    assert.match(message, pattern);
    assert.ok(retryable);
    assert.equal(await digestOf(to.open(name)), null);
  };
  await refuses("small/app", /project small not found/);
  const project = { name: "small" as ProjectName, public: false, storageLimitBytes: 50_000 };
  assert.ok((await createProject(to.store, { ...project, ...by })).ok);
  await refuses("small/app", /storage quota/);
  assert.ok((await changeConfiguration(to.store, { change: { read_only: true }, ...by })).ok);
  to.restart();
  await refuses("library/app", /read.only/);
});

check("an immutable tag and a missing source fail permanently", async ({ to, copy }) => {
  await push(to.open(), two, "v1");
  const all = { pattern: "**", excludes: false };
  const rule = { disabled: false, repositories: all, tags: all };
  const project = "library" as ProjectName;
  assert.ok((await createImmutableRule(to.store, { project, rule, ...by })).ok);
  const immutable = await fails(copy());
  assert.match(immutable.message, /immutable/);
  assert.equal(immutable.retryable, false);
  assert.equal(await digestOf(to.open()), two.manifest.digest);
  assert.equal((await fails(copy({}, { reference: tag("v2") }))).retryable, false);
});

check("a carried tag version is stored, and an older one changes nothing", async (scene) => {
  const { env, from, to, copy } = scene;
  const versionAt = async (site: Site) => {
    const head = await site.open().headManifest(tag("v1"));
    return head.ok ? (head.value.tagVersion ?? assert.fail("no version")) : assert.fail("no tag");
  };
  await env.clock.sleep(1_000);
  await succeeds(copy({ carryTagVersion: true }));
  assert.equal(await versionAt(to), await versionAt(from));
  await push(to.open(), two, "v1");
  assert.equal((await succeeds(copy({ carryTagVersion: true }))).outcome, "kept");
  await push(to.open(), one, "v1");
  await env.clock.sleep(1_000);
  await push(from.open(), two, "v1");
  await push(from.open(), one, "v1");
  assert.equal((await succeeds(copy({ carryTagVersion: true }))).outcome, "present");
  assert.equal(await versionAt(to), await versionAt(from));
  assert.ok((await to.open().deleteManifest(tag("v1"))).ok);
  assert.equal((await succeeds(copy({ carryTagVersion: true }))).outcome, "kept");
  assert.equal(await digestOf(to.open()), null);
});

check("a source that refuses a connection does not cause bytes to be sent twice", async (scene) => {
  let isDown = true;
  const repository = filtered(scene.from.open(), async function* (stream) {
    if (!isDown) return yield* stream;
    isDown = false;
    yield layer.bytes.subarray(0, 30_000);
    throw sourceDown();
  });
  assert.equal((await succeeds(scene.copy({}, { repository }))).outcome, "copied");
});
