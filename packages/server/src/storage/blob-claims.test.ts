// Copies, moves and clones of an installation, on real data directories and the test S3 server.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { cp, mkdir, readdir, rename, symlink, writeFile } from "node:fs/promises";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "@sampan/registry/blobs";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { readBlobOwnership } from "@sampan/registry/meta";
import { claimBlobs } from "./blob-claims.ts";
import { directoryClaims } from "./directory-claims.ts";
import {
  addBlob,
  codeIn,
  createWorld,
  deletes,
  installIn,
  pushBlob,
  type Records,
  refusal,
  sharedClaimant,
} from "./testing/claim-world.ts";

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
