// Copies, moves and clones of an installation, on real data directories and the test S3 server.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { cp, mkdir, mkdtemp, readdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, parseRepositoryName } from "@sampan/oci/model";
import type { BlobLocation, BlobStore } from "@sampan/registry/blobs";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { openS3Blobs } from "@sampan/registry/blobs/s3";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { commitBlob, install, readBlobOwnership } from "@sampan/registry/meta";
import { readEnvironment, resolveConfig } from "../config/config.ts";
import { openDataDirectory } from "../data-directory/data-directory.ts";
import { doubtMs, doubtMsMax, reclaimMs } from "./blob-claims.core.ts";
import { type ClaimOptions, claimBlobs } from "./blob-claims.ts";
import { type BlobStoreOptions, openBlobStore } from "./blob-store.ts";
import { directoryClaims } from "./directory-claims.ts";
import { openLocalStore } from "./local-store.ts";

type Records = BlobStoreOptions["records"];

interface Start {
  readonly blobs?: string;
  readonly code?: string;
  readonly mustBeEmpty?: boolean;
}

const sharedClaimant: ClaimOptions = {
  place: "filesystem",
  name: "blobs",
  owner: null,
  fingerprint: "first",
  directoryFingerprint: "directory",
  isShared: true,
  takeOverCode: null,
};

/** The S3 server ignores conditional writes. */
async function createWorld(t: TestContext) {
  const logged: string[] = [];
  const stream = { write: (line: string) => void logged.push(line) };
  const env = createNodeEnv({ service: "test", log: { level: "warn", format: "json", stream } });
  const root = await mkdtemp(join(tmpdir(), "sampan-claims-"));
  const s3Options = { bucket: "images", accessKeyId: "AKID", ignoresConditions: true };
  const s3 = await startTestS3(env.clock, s3Options);
  const closers: (() => unknown)[] = [];
  t.after(async () => {
    for (const close of closers.reverse()) await close();
    await s3.close();
    await rm(root, { recursive: true });
  });
  const path = (name: string) => join(root, name);

  async function openDirectory(name: string) {
    const data = { path: path(name), create: "directory", version: "1" } as const;
    const opened = await openLocalStore(env, { data, cacheBytes: 1024 * 1024 });
    if (!opened.ok) throw new Error(opened.error);
    closers.push(opened.value.close);
    return opened.value;
  }

  async function newStore(): Promise<Store> {
    const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
    closers.push(() => store.close());
    return store;
  }

  /** Throws the refusal. */
  async function start(records: Records, options: Start = {}): Promise<BlobStore> {
    const { blobs = "s3://images/eu", code, mustBeEmpty = false } = options;
    const s3Settings = {
      SAMPAN_S3_ENDPOINT: s3.endpoint,
      SAMPAN_S3_ACCESS_KEY: "AKID",
      SAMPAN_S3_SECRET_KEY: "secret",
    };
    const variables = {
      SAMPAN_BLOBS: blobs,
      ...(blobs === "filesystem" ? {} : s3Settings),
      ...(code === undefined ? {} : { SAMPAN_BLOBS_TAKE_OVER: code }),
    };
    const resolved = resolveConfig([readEnvironment(variables, [])]);
    if (!resolved.ok) throw new Error(resolved.error.join());
    const opened = await openBlobStore(env, {
      records,
      config: resolved.value.config,
      mustBeEmpty,
    });
    if (!opened.ok) throw new Error(opened.error);
    closers.push(opened.value.close);
    return opened.value.blobs;
  }

  return {
    env,
    s3,
    path,
    openDirectory,
    newStore,
    start,
    /** Creates an installation, stops it, and copies its directory. */
    async copyStopped(from: string, to: string): Promise<void> {
      const records = await openDirectory(from);
      await start(records);
      await records.close();
      await cp(path(from), path(to), { recursive: true, preserveTimestamps: true });
    },
    /** Returns the records of a registry with its own directory on a shared store. */
    async member(name: string, store: Store, fingerprint = "first"): Promise<Records> {
      const data = { path: path(name), create: "directory", version: "1" } as const;
      const opened = await openDataDirectory(env.log, data);
      if (!opened.ok) throw new Error(opened.error);
      const directory = opened.value;
      closers.push(directory.release);
      return { directory, store: store as Records["store"], sharedBy: "shared", fingerprint };
    },
    /** Returns an independent store with the same records. */
    async clone(of: Store): Promise<Store> {
      const store = await newStore();
      const snapshot = await of.snapshot();
      const entries = await snapshot.scan({ start: Buffer.from("S"), end: null }, { limit: 1000 });
      snapshot.release();
      await store.transact(async (transaction) => {
        for (const { key, value } of entries) transaction.put(key, value);
      });
      return store;
    },
    /** Opens the bucket as a release without claims does. */
    async openUnclaimed(owner: string): Promise<BlobStore> {
      const credentials = { accessKeyId: "AKID", secretAccessKey: "secret" };
      const { endpoint } = s3;
      const place = {
        bucket: "images",
        region: "us-east-1",
        endpoint,
        pathStyle: true,
        credentials,
      };
      const opened = await openS3Blobs(env, { place, prefix: "eu/", owner, redirectSeconds: null });
      if (!opened.ok) throw new Error(opened.error);
      closers.push(opened.value.close);
      return opened.value.blobs;
    },
    keys: (prefix: string) => [...s3.bucket.objects.keys()].filter((key) => key.startsWith(prefix)),
    loggedCode(): string {
      env.flush();
      return codeIn(logged.join(""));
    },
  };
}

function codeIn(text: string): string {
  const code = [...text.matchAll(/--blobs-take-over (\w+)/g)].at(-1)?.[1];
  ok(code !== undefined, text);
  return code;
}

const refusal = (start: Promise<unknown>): Promise<string> => start.then(() => "started", String);

async function addBlob(blobs: BlobStore): Promise<BlobLocation> {
  const upload = await blobs.create();
  await upload.append(Buffer.from("abc"));
  await upload.commit();
  return upload.location;
}

/** Tries both ways of deleting, and returns whether they worked. */
async function deletes(blobs: BlobStore): Promise<boolean> {
  const first = await addBlob(blobs);
  const second = await addBlob(blobs);
  await blobs.delete(first);
  await blobs.deleteAll([second]);
  const isGone = (await blobs.stat(first)) === null;
  equal((await blobs.stat(second)) === null, isGone);
  return isGone;
}

async function installIn(store: Store): Promise<void> {
  ok((await install(store, { adminPasswordHash: "none", nowMs: 0 })).ok);
}

async function pushBlob(store: Store, blobs: BlobStore): Promise<void> {
  const name = parseRepositoryName("library/app");
  ok(name.ok);
  const location = await addBlob(blobs);
  const committed = await commitBlob(store, {
    repository: name.value,
    digest: computeDigest(Buffer.from("abc")),
    location,
    bytes: 3,
    uploadId: null,
    isStored: async () => true,
    nowMs: 0,
  });
  ok(committed.ok);
}

test("a copy is refused once the original has started again, until it takes over", async (t) => {
  const world = await createWorld(t);
  await world.copyStopped("original", "copy");
  const original = await world.openDirectory("original");
  const copy = await world.openDirectory("copy");
  const blobs = await world.start(original);
  const said = await refusal(world.start(copy));
  match(said, /claimed by another installation, or by a later state of this one/);
  equal(await deletes(blobs), true);

  await rejects(world.start(copy, { code: "t000000000" }), /claimed by another/);
  const code = codeIn(said);
  equal(await deletes(await world.start(copy, { code })), true);
  await rejects(world.start(original, { code }), /claimed by another/, "the code works once");
  equal(await deletes(await world.start(copy, { code })), true, "and may stay set");
});

test("if a copy starts first, both serve and neither deletes until one takes over", async (t) => {
  const world = await createWorld(t);
  await world.copyStopped("original", "copy");
  const copy = await world.openDirectory("copy");
  equal(await deletes(await world.start(copy)), false);
  equal(await deletes(await world.start(copy)), false, "also after a restart");
  const original = await world.openDirectory("original");
  equal(await deletes(await world.start(original)), false);

  equal(await deletes(await world.start(original, { code: world.loggedCode() })), true);
  await rejects(world.start(copy), /claimed by another/);
});

test("a directory that was renamed goes on deleting; one that was carried over asks", async (t) => {
  const world = await createWorld(t);
  await world.copyStopped("old", "unused");
  await rename(world.path("old"), world.path("renamed"));
  const renamed = await world.openDirectory("renamed");
  equal(await deletes(await world.start(renamed)), true);
  await renamed.close();

  await cp(world.path("renamed"), world.path("carried"), { recursive: true });
  const carried = await world.openDirectory("carried");
  equal(await deletes(await world.start(carried)), false);
  equal(await deletes(await world.start(carried, { code: world.loggedCode() })), true);
});

test("a data directory claims its own blobs, and a copy of all of it deletes", async (t) => {
  const { openDirectory, path, start } = await createWorld(t);
  const files = { blobs: "filesystem" };
  const original = await openDirectory("original");
  await start(original, files);
  await original.close();
  for (const name of ["whole", "mounted"])
    await cp(path("original"), path(name), { recursive: true });
  equal(await deletes(await start(await openDirectory("whole"), files)), true);

  // A bind mount on one filesystem looks like a plain directory.
  async function startOnOriginal(name: string) {
    const records = await openDirectory(name);
    const directory = { ...records.directory, blobs: path("original/blobs") };
    return start({ ...records, directory }, files);
  }
  await rejects(startOnOriginal("new"), /claimed by another installation/);
  equal(await deletes(await startOnOriginal("mounted")), false);
  equal(await deletes(await start(await openDirectory("original"), files)), false);
});

test("a data directory starts with an earlier state of its own store", async (t) => {
  const { clone, openDirectory, start } = await createWorld(t);
  const files = { blobs: "filesystem" };
  const records = await openDirectory("a");
  await start(records, files);
  const store = (await clone(records.store)) as Records["store"];
  await start(records, files);
  equal(await deletes(await start({ ...records, store }, files)), true);
});

test("a copy whose blobs directory links to the original's deletes nothing", async (t) => {
  const world = await createWorld(t);
  const blobs = "filesystem";
  await mkdir(world.path("disk"));
  await mkdir(world.path("original"), { mode: 0o700 });
  await symlink(world.path("disk"), world.path("original/blobs"));
  const original = await world.openDirectory("original");
  equal(await deletes(await world.start(original, { blobs })), true);
  await original.close();
  await cp(world.path("original"), world.path("linked"), { recursive: true });
  await cp(world.path("original"), world.path("whole"), { recursive: true, dereference: true });
  equal(await deletes(await world.start(await world.openDirectory("linked"), { blobs })), false);
  equal(await deletes(await world.start(await world.openDirectory("whole"), { blobs })), true);
});

for (const blobs of ["s3://images/eu", "filesystem"]) {
  for (const fingerprint of ["second", "first"]) {
    const kind = fingerprint === "first" ? "physical" : "logical";
    test(`a ${kind} clone of a running store stops deletion in both (${blobs})`, async (t) => {
      const world = await createWorld(t);
      const store = await world.newStore();
      const original = await world.start(await world.member("a", store), { blobs });
      await mkdir(world.path("b"));
      await symlink(world.path("a/blobs"), world.path("b/blobs"));
      const cloned = await world.member("b", await world.clone(store), fingerprint);
      const clone = await world.start(cloned, { blobs });
      if (kind === "logical") equal(await deletes(clone), false);
      equal(await deletes(original), false);
      equal(await deletes(clone), false);
    });
  }

  test(`registries of one store start at once, and all delete (${blobs})`, async (t) => {
    const world = await createWorld(t);
    const store = await world.newStore();
    const members = [await world.member("a", store)];
    for (const name of ["b", "c"]) {
      await mkdir(world.path(name));
      await symlink(world.path("a/blobs"), world.path(`${name}/blobs`));
      members.push(await world.member(name, store));
    }
    const started = await Promise.all(members.map((member) => world.start(member, { blobs })));
    for (const opened of started) equal(await deletes(opened), true);
  });
}

test("an idle registry writes a new claim when a clone has replaced its own", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const ids = new Set<string>();
  const claims = {
    list: async () => [...ids],
    add: async (id: string) => void ids.add(id),
    remove: async (id: string) => void ids.delete(id),
  };
  const run = async (): Promise<void> => {
    const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
    const held = await claimBlobs(
      env,
      { store, blobs: createMemoryBlobs(env), claims },
      sharedClaimant,
    );
    ok(held.ok);
    const stop = new AbortController();
    const running = held.value.run(stop.signal);
    const paused = () => world.main.metrics.value("sampan_blob_deletion_paused");
    equal(paused(), 0);
    ids.clear();
    ids.add("clone");
    await env.clock.sleep(60_000);
    equal(ids.size, 2);
    equal(paused(), 1);
    ids.delete("clone");
    await env.clock.sleep(60_000);
    equal(paused(), 0);
    stop.abort();
    await running;
    await store.close();
  };
  await world.drive(run());
});

test("only a promoted standby may start without the last claim, and it deletes nothing", async (t) => {
  const world = await createWorld(t);
  const [standby, primary] = [await world.newStore(), await world.newStore()];
  const ids = new Set<string>();
  const claims = {
    list: async () => [...ids],
    add: async (id: string) => void ids.add(id),
    remove: async (id: string) => void ids.delete(id),
  };
  const blobs = createMemoryBlobs(world.env);
  const start = (store: Store, timeline: number) =>
    claimBlobs(world.env, { store, blobs, claims }, { ...sharedClaimant, timeline });
  ok((await start(standby, 2)).ok);
  ids.clear();
  ok((await start(primary, 2)).ok);
  match(JSON.stringify(await start(standby, 2)), /a later state of this one/);
  const promoted = await start(standby, 3);
  deepEqual(
    [promoted.ok && (await promoted.value.mayDelete()), promoted.ok, ids.size],
    [false, true, 2],
  );
});

test("a start that fails at any write leaves nothing that hinders the next", async (t) => {
  const world = await createWorld(t);
  for (const isFirst of [true, false]) {
    for (let crashAt = 1; ; crashAt += 1) {
      const prefix = `${isFirst}-${crashAt}`;
      const blobs = `s3://images/${prefix}`;
      const records = await world.member(prefix, await world.newStore());
      if (!isFirst) await world.start(records, { blobs });
      let writes = 0;
      const isDead = () => ++writes >= crashAt;
      world.s3.fault = ({ operation, key }) =>
        key.includes("sampan.claims") && /^(Put|Delete)/.test(operation) && isDead()
          ? { type: "refuse", status: 403, code: "AccessDenied" }
          : null;
      const dying: Records["store"] = Object.assign(Object.create(null), {
        snapshot: () => records.store.snapshot(),
        transact: (fn: Parameters<Store["transact"]>[0]) =>
          isDead() ? Promise.reject(new Error("killed")) : records.store.transact(fn),
      });
      const said = await refusal(world.start({ ...records, store: dying }, { blobs }));
      world.s3.fault = () => null;
      equal(await deletes(await world.start(records, { blobs })), true, prefix);
      equal(world.keys(`${prefix}/sampan.claims/`).length, 1);
      if (said !== "started") continue;
      equal(crashAt, isFirst ? 4 : 5, "every write has failed once");
      break;
    }
  }
});

test("any number of failed starts leaves the current claim known", async (t) => {
  const world = await createWorld(t);
  const blobs = "filesystem";
  const records = await world.member("a", await world.newStore());
  const running = await world.start(records, { blobs });
  const claims = {
    ...directoryClaims(records.directory.blobs),
    add: () => Promise.reject(new Error("disk full")),
  };
  const deps = { store: records.store, blobs: running, claims };
  for (let start = 0; start < 130; start += 1) {
    await rejects(claimBlobs(world.env, deps, sharedClaimant), /disk full/);
  }
  equal(await deletes(await world.start(records, { blobs })), true);
});

test("nothing is deleted while the claims cannot be listed or are missing", async (t) => {
  const world = await createWorld(t);
  const blobs = await world.start(await world.openDirectory("a"));
  const location = await addBlob(blobs);
  world.s3.fault = ({ operation }) => {
    if (operation !== "ListObjectsV2") return null;
    world.s3.fault = () => null;
    return { type: "refuse", status: 403, code: "AccessDenied" };
  };
  await rejects(blobs.delete(location), /AccessDenied/);
  ok((await blobs.stat(location)) !== null);
  equal(await deletes(blobs), true);
  for (const key of world.keys("eu/sampan.claims/")) world.s3.bucket.objects.delete(key);
  equal(await deletes(blobs), false);
});

test("a shared store refuses other blobs, and the mistake can be corrected", async (t) => {
  const world = await createWorld(t);
  const store = await world.newStore();
  await world.start(await world.member("a", store));
  const second = await world.member("b", store);
  for (const blobs of ["filesystem", "s3://images/us"]) {
    await rejects(world.start(second, { blobs }), /start with --blobs s3:\/\/images\/eu\//);
  }
  deepEqual(world.keys("us/"), []);
  deepEqual(await readdir(second.directory.blobs), []);
  equal(await deletes(await world.start(second)), true);
});

test("a mounted blob directory is refused to other stores", async (t) => {
  const world = await createWorld(t);
  const store = await world.newStore();
  const blobs = "filesystem";
  await addBlob(await world.start(await world.member("a", store), { blobs }));
  await mkdir(world.path("b"));
  await symlink(world.path("a/blobs"), world.path("b/blobs"));
  await rejects(world.start(await world.openDirectory("b"), { blobs }), /claimed by another/);
});

test("a store without the record accepts only the place that has its blobs", async (t) => {
  const world = await createWorld(t);
  const store = await world.newStore();
  await installIn(store);
  await pushBlob(store, await world.openUnclaimed("shared"));
  const records = await world.member("a", store);
  for (const blobs of ["filesystem", "s3://images/us"]) {
    await rejects(world.start(records, { blobs }), /lacks 1 of 1 sampled blobs/);
  }
  equal(await deletes(await world.start(records)), true);
  // The marker still names the owner that older releases expect.
  await world.openUnclaimed("shared");
});

test("in a store without the record or blobs, the first start does not bind", async (t) => {
  const world = await createWorld(t);
  const store = await world.newStore();
  await installIn(store);
  const wrong = await world.member("wrong", store);
  await world.start(wrong, { blobs: "filesystem" });
  await pushBlob(store, await world.start(await world.member("right", store)));
  await rejects(world.start(wrong, { blobs: "filesystem" }), /lacks 1 of 1 sampled blobs/);
});

test("a second registry joins an adopted store, before or after the first", async (t) => {
  for (const order of ["first", "second"]) {
    const world = await createWorld(t);
    const embedded = await world.openDirectory("a");
    await world.start(embedded);
    const adopted = { ...embedded, sharedBy: "shared", fingerprint: "first" };
    const members = [adopted, await world.member("b", embedded.store)];
    if (order === "second") members.reverse();
    const started: BlobStore[] = [];
    for (const member of members) started.push(await world.start(member));
    for (const blobs of started) equal(await deletes(blobs), true, order);
  }
});

test("a directory and a bucket without claims keep working", async (t) => {
  const world = await createWorld(t);
  const records = await world.openDirectory("a");
  await world.openUnclaimed("old");
  const note = { place: "s3://images/eu/", owner: "old", claimed: true };
  await writeFile(world.path("a/BLOBS"), JSON.stringify(note));
  equal(await deletes(await world.start(records)), true);
});

test("a blob store that must be empty is refused before anything is written", async (t) => {
  const world = await createWorld(t);
  await addBlob(await world.openUnclaimed("gone"));
  world.s3.bucket.objects.delete("eu/sampan.json");
  const records = await world.openDirectory("a");
  await rejects(world.start(records, { mustBeEmpty: true }), /already contains blobs/);
  deepEqual(world.keys("eu/sampan"), []);

  const directory = records.directory.blobs;
  await addBlob(createFilesystemBlobs(world.env, { directory, pageCacheBytes: 1024 }));
  const start = world.start(records, { blobs: "filesystem", mustBeEmpty: true });
  await rejects(start, /already contains blobs/);
});

async function overwriteOwnership(store: Store, text: string): Promise<void> {
  const { current } = await readBlobOwnership(store);
  await store.transact(async (transaction) => {
    const all = await transaction.scan({ start: Buffer.from("S"), end: null }, { limit: 1000 });
    const record = all.find(({ value }) => Buffer.from(value).includes(`"id":"${current?.id}"`));
    ok(record);
    transaction.put(record.key, Buffer.from(text));
  });
}

test("a damaged record of the claims deletes no shared blob until a take-over", async (t) => {
  const world = await createWorld(t);
  await world.copyStopped("original", "copy");
  await world.start(await world.openDirectory("copy"));
  const original = await world.openDirectory("original");
  const running = await world.start(original);
  await overwriteOwnership(original.store, "{");
  equal(await deletes(running), false);
  const said = await refusal(world.start(original));
  match(said, /claim on s3:\S+ is damaged\. If no other installation/);
  equal(await deletes(await world.start(original, { code: codeIn(said) })), true);
  equal((await readBlobOwnership(original.store)).isDamaged, undefined);
});

test("a directory with its own blobs replaces a damaged record, but not a newer one", async (t) => {
  const { openDirectory, start } = await createWorld(t);
  const files = { blobs: "filesystem" };
  const records = await openDirectory("data");
  await start(records, files);
  await overwriteOwnership(records.store, "{");
  equal(await deletes(await start(records, files)), true);
  await overwriteOwnership(records.store, '{"v":99}');
  await rejects(start(records, files), /start a newer sampan/);
});

/** Registries on stores with one fingerprint, as a database and its physical clones have. */
async function databaseWorld(t: TestContext) {
  const world = await createWorld(t);
  let aheadMs = 0;
  const { clock } = world.env;
  const later = Object.assign(Object.create(clock), { now: () => clock.now() + aheadMs });
  const env = { ...world.env, clock: later };
  const ids = new Set<string>();
  const claims = {
    list: async () => [...ids],
    add: async (id: string) => void ids.add(id),
    remove: async (id: string) => void ids.delete(id),
  };
  const blobs = createMemoryBlobs(env);
  return {
    ...world,
    pass(ms: number): void {
      aheadMs += ms;
    },
    async startAt(database: string, store: Store, more: Partial<ClaimOptions> = {}) {
      const claimant = { ...sharedClaimant, database, ...more };
      const held = await claimBlobs(env, { store, blobs, claims }, claimant);
      if (!held.ok) throw new Error(held.error);
      return held.value;
    },
  };
}

test("a physical clone deletes nothing, and its stopped original starts again", async (t) => {
  const { clone, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("production", store);
  const cloned = await clone(store);
  equal(await (await startAt("staging", cloned)).mayDelete(), false);
  const staging = await startAt("staging", cloned);
  equal(await staging.mayDelete(), false, "also after a restart");
  equal(await (await startAt("production", store)).mayDelete(), false);
  for (const ms of [doubtMs, reclaimMs]) {
    pass(ms);
    equal(await staging.mayDelete(), false);
  }
});

test("a running original renews its claim before a physical clone may delete", async (t) => {
  const { clone, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  const production = await startAt("production", store);
  const staging = await startAt("staging", await clone(store));
  pass(doubtMs);
  equal(await staging.mayDelete(), false);
  equal(await production.mayDelete(), false);
  pass(reclaimMs);
  equal(await staging.mayDelete(), false);
});

test("a disconnected clone at the same address leaves the original its claim", async (t) => {
  const { clone, newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  const cloned = await clone(store);
  for (const isCopy of [true, false, true]) {
    equal(await (await startAt("db", cloned, { isCopy })).mayDelete(), false);
  }
  equal(await (await startAt("db", store)).isContested(), true);
});

test("a database at a new address deletes again without a person", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("primary", store);
  const moved = await startAt("standby", store);
  deepEqual(
    [await moved.mayDelete(), await moved.isContested(), moved.takeOverCode()],
    [false, false, null],
  );
  pass(doubtMs);
  equal(await moved.mayDelete(), false);
  pass(reclaimMs);
  equal(await moved.mayDelete(), true);
  equal((await readBlobOwnership(store)).current?.doubt, undefined, "the hold ends with it");
  equal(await (await startAt("standby", store)).mayDelete(), true);
});

test("a registry at the old address ends the doubt at once", async (t) => {
  const { newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  const direct = await startAt("direct", store);
  const pooled = await startAt("pooler", store);
  equal(await direct.mayDelete(), true);
  equal(await pooled.mayDelete(), true);
  equal(await (await startAt("pooler", store)).mayDelete(), true);
  equal(await (await startAt("third", store)).mayDelete(), false);
});

test("the first start after a release that recorded no address has no doubt", async (t) => {
  const { newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store, { database: undefined });
  equal(await (await startAt("db", store)).mayDelete(), true);
});

test("an address that changes at every start does not stop deletions for ever", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  let held = await startAt("first", store);
  for (let passedMs = 0; passedMs < doubtMsMax; passedMs += doubtMs / 2) {
    held = await startAt(`tunnel-${passedMs}`, store);
    pass(doubtMs / 2);
    equal(await held.mayDelete(), false);
  }
  pass(reclaimMs);
  equal(await held.mayDelete(), true);
});

test("a clock that was a year ahead does not stop deletions for a year", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  const yearMs = 365 * 86_400_000;
  await startAt("primary", store);
  pass(yearMs);
  const moved = await startAt("standby", store);
  // The clock is corrected once in each of the two waits.
  for (const ms of [-yearMs, yearMs, -yearMs]) {
    pass(ms);
    equal(await moved.mayDelete(), false);
  }
  pass(reclaimMs);
  equal(await moved.mayDelete(), true);
});
