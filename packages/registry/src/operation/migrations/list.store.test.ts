// A new installation lacks the records of retired-tables.store.ts, as one of release 0.4.0 does.

import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { IoError, ok } from "@sampan/env";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { setLocalName } from "../../base/settings/projects/local-names.store.ts";
import { heldHosts } from "../../base/settings/projects/names.store.ts";
import { projectRecords } from "../../base/settings/projects/tables.store.ts";
import { inside, insideDigest, json, open } from "../../remote/routing/testing/routing-world.ts";
import { readEffectiveSigners, signerLists } from "../../security/signing/signers.store.ts";
import { closeEmptiedSignerLists, writeOutPolicies } from "./defaults.store.ts";
import { deferredMigrations, startMigrations } from "./list.store.ts";
import { type Migration, pendingMigrations, runMigrations } from "./migration.store.ts";
import { aliasReplicationSources, holdMirroredHosts, keepStandIns } from "./routing.store.ts";
import { migrateAgain } from "./testing/again.ts";

test("a new installation has nothing to migrate, and no two migrations share a name", () =>
  withMeta({}, async ({ read }) => {
    const all = [...startMigrations, ...deferredMigrations];
    deepEqual(await read((reader) => pendingMigrations(reader, all)), []);
    equal(new Set(all.map(({ name }) => name)).size, all.length);
  }));

test("a migration runs until it has succeeded once, and a damaged record does not stop the others", () =>
  withMeta({}, async ({ env, calm }) => {
    const runs: string[] = [];
    const failures = [new IoError("io", "no disk"), new IoError("corrupt", "unreadable")];
    const list = ["first", "second"].map(
      (name): Migration => ({
        name,
        async run() {
          runs.push(name);
          const failure = failures.shift();
          if (failure !== undefined) throw failure;
          return ok(null);
        },
      }),
    );
    await rejects(runMigrations(env, calm, list), /no disk/);
    for (let start = 0; start < 3; start += 1) value(await runMigrations(env, calm, list));
    deepEqual(runs, ["first", "first", "second", "first"]);
  }));

test("a slow process writes nothing after another has finished the migration", () =>
  withMeta({}, async ({ env, calm, read }) => {
    const fast: Migration = { name: "raced", run: async () => ok(null) };
    const slow: Migration = {
      name: "raced",
      async run({ write }) {
        value(await runMigrations(env, calm, [fast]));
        return write((transaction) => heldHosts.put(transaction, "late.example", true));
      },
    };
    value(await runMigrations(env, calm, [slow]));
    equal(await read((reader) => heldHosts.get(reader, "late.example")), null);
  }));

test("an old vulnerability policy keeps its meaning, and the settings that it has", () =>
  withMeta({}, async ({ env, calm, read }) => {
    const library = "library" as ProjectName;
    const lenient = { prevent_vul_strict_coverage: "false", prevent_vul_unrated: "allow" };
    for (const [metadata, added] of [
      [{ prevent_vul: "false" }, {}],
      [{ prevent_vul: "true" }, lenient],
      [{ prevent_vul: "true", prevent_vul_unrated: "block" }, lenient],
    ] as const) {
      await calm.transact(async (transaction) => {
        const record = await projectRecords.get(transaction, library);
        if (record !== null) projectRecords.put(transaction, library, { ...record, metadata });
      });
      await migrateAgain(env, calm, writeOutPolicies);
      const migrated = await read((reader) => projectRecords.get(reader, library));
      deepEqual(migrated?.metadata, { ...added, ...metadata });
    }
  }));

test("an emptied signer list accepts no signature, unless it was reset", () =>
  withMeta({}, async ({ env, calm, read }) => {
    await calm.transact(async (transaction) => {
      signerLists.put(transaction, 1, { signers: [] });
      signerLists.put(transaction, 2, { signers: [], withdrawn: [] });
    });
    const signersOf = (id: number) => read((reader) => readEffectiveSigners(reader, id));
    const { revision } = await signersOf(1);
    await migrateAgain(env, calm, closeEmptiedSignerLists);
    const [emptied, reset] = [await signersOf(1), await signersOf(2)];
    deepEqual(
      [emptied.acceptsAny, emptied.revision === revision, reset.acceptsAny],
      [false, false, true],
    );
  }));

test("only without a mirror do the administrators' projects still answer for any host", async (context) => {
  const { env, store, api, create, addUser, createAs, push, resolve } = await open(context);
  const login = await addUser({});
  await create("tools");
  await createAs(login, "vendor");
  for (const name of ["tools/cli", "vendor/cli"]) await push(name, inside);
  await store.transact(async (transaction) => {
    await setLocalName(transaction, "tools", null);
    heldHosts.delete(transaction, "docker.io");
  });
  await migrateAgain(env, store, holdMirroredHosts, keepStandIns);
  equal(await withSnapshot(store, (reader) => heldHosts.get(reader, "docker.io")), true);
  equal(json(await api(200, "GET", "/projects/tools")).shared_name, true);

  await api(200, "PUT", "/projects/hub", { mirror: false });
  await api(200, "DELETE", "/reserved-names?name=docker.io");
  await migrateAgain(env, store, keepStandIns);
  const from = (name: string) => resolve(name, "v1?ns=ghcr.io");
  deepEqual([await from("tools/cli"), await from("vendor/cli")], [insideDigest, 404]);
});

test("a replica goes on answering for the Sampan that it pulls from", async (context) => {
  const { env, store, api } = await open(context);
  const { url } = json(await api(200, "GET", "/registries/1"));
  async function aliasesAfterPullFrom(id: number) {
    await api(201, "POST", "/replication/policies", { name: `from-${id}`, src_registry: { id } });
    await migrateAgain(env, store, aliasReplicationSources);
    return json(await api(200, "GET", "/configurations")).host_aliases.value;
  }
  equal(await aliasesAfterPullFrom(1), "");
  await api(201, "POST", "/registries", { name: "eu", type: "harbor", url });
  equal(await aliasesAfterPullFrom(2), new URL(url).host);
});
