// The deletion of a project does all or nothing, whatever is pushed meanwhile and wherever it stops.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import type { ProjectName } from "../../base/core/project-name.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { app, by, createTeam, team } from "../../base/meta/testing/deletion-world.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  failure,
  type MetaWorld,
  pushImage,
  pushManifest,
  repository,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { findProject } from "../../base/settings/projects/projects.store.ts";
import { mountBlob } from "../../content/blobs/blob-links.ts";
import { worldTest } from "../../content/distribution/testing/registry-world.ts";
import { projectDeletions } from "../../content/gc/tables.ts";
import { createTag } from "../../content/tags/tag-creation.ts";
import { checkApi, digestAt, turnOn } from "../undo/testing/restore-world.ts";
import { createProjectDeletionLoop } from "./project-deletions.job.ts";
import {
  beginProjectDeletion,
  deleteProject,
  finishProjectDeletion,
} from "./project-removal.store.ts";

const web = repository("team/web");
const deletion = { name: team, actor: "ann", isRecursive: true };

/** Replaces some methods of the store. */
function storeWith(store: Store, methods: Partial<Store>): Store {
  return {
    snapshot: (at) => store.snapshot(at),
    transact: (body) => store.transact(body),
    outlive: () => store.outlive(),
    close: () => store.close(),
    ...methods,
  };
}

/** Commits a push as one does that read the project before it was closed. */
async function pushInFlight(store: Store, name: string): Promise<void> {
  const key = projectDeletions.key(team);
  const taken = await store.transact(async (transaction) => {
    const record = await transaction.get(key);
    transaction.delete(key);
    return record;
  });
  await pushImage(store, web, testImage(name), [name]);
  const record = taken.type === "committed" ? taken.value : null;
  if (record !== null) await store.transact(async (transaction) => transaction.put(key, record));
}

async function fill(meta: MetaWorld): Promise<void> {
  await turnOn(meta.calm);
  await createTeam(meta);
  for (const to of [app, web]) await pushImage(meta.calm, to, testImage(to), ["v1"]);
}

test("a project that is being deleted refuses manifests, tags and mounts", () =>
  withMeta({}, async (meta) => {
    const { calm } = meta;
    await fill(meta);
    value(await beginProjectDeletion(calm, deletion, by.nowMs));
    for (const to of [app, repository("team/new")])
      equal(failure(await pushManifest(calm, to, testIndex([]), ["v2"])), "project-unknown");
    const { digest, blobs } = testImage(app);
    const mount = { from: app, repository: web, digest: blobs[0] ?? digest, nowMs: by.nowMs };
    equal(failure(await mountBlob(calm, mount)), "project-unknown");
    ok(!(await createTag(calm, { repository: app, digest, tag: tag("v2"), ...by })).ok);
  }));

worldTest("an upload in flight is refused when its project is being deleted", {}, async (w) => {
  const start = "/v2/library/app/blobs/uploads/";
  const { headers } = await w.expect(202, "POST", start);
  value(await beginProjectDeletion(w.store, { ...deletion, name: "library" as ProjectName }, 0));
  const empty = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
  for (const reply of [
    await w.expect(404, "POST", start),
    await w.expect(404, "PUT", `${headers["Location"] ?? headers["location"]}?digest=${empty}`),
  ])
    match(reply.body.toString(), /project library is being deleted/);
});

test("two registries finish a deletion that stopped after any transaction", async () => {
  for (let commits = 1, isDone = false; !isDone; commits += 1) {
    await withMeta({ rates: strictStorm }, async (meta) => {
      const { env, calm, store, read } = meta;
      await fill(meta);
      let left = commits;
      const dying = storeWith(calm, {
        transact: async (body) => (left-- > 0 ? calm.transact(body) : { type: "contended" }),
      });
      isDone = (await deleteProject(env, dying, { ...deletion, isPermanent: commits % 2 === 0 }))
        .ok;
      const stop = new AbortController();
      const loops = [1, 2].map(() =>
        runLoops(env, [createProjectDeletionLoop(env, store)], stop.signal),
      );
      await env.clock.sleep(120_000);
      stop.abort();
      await Promise.all(loops);
      equal(await read((reader) => findProject(reader, team)), null, `after ${commits} commits`);
      deepEqual(await read(brokenInvariants), []);
    });
  }
});

test("a slow registry leaves a new project of the same name alone", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    await fill(meta);
    const slow = storeWith(calm, {
      async outlive() {
        value(await finishProjectDeletion({ env, store: calm, name: team }));
        await fill(meta);
      },
    });
    value(await deleteProject(env, slow, deletion));
    ok(await digestAt(calm, "v1", web));
    value(await pushManifest(calm, web, testImage(web), ["v2"]));
  }));

checkApi("a push in flight is deleted with its project, and comes back with it", async (api) => {
  const { store, must, ended } = api;
  await pushImage(store, web, testImage("early"), ["early"]);
  const { project_id: id } = await must("GET /projects/team");
  store.outlive = () => {
    store.outlive = async () => {};
    return pushInFlight(store, "late");
  };
  await must("DELETE /projects/team?recursive=true");
  equal(await digestAt(store, "late", web), undefined);
  await ended((await must(`POST /trash/projects/${id}/restore`, {})).job);
  for (const name of ["early", "late"]) ok(await digestAt(store, name, web), name);
});

checkApi(
  "an immutable tag in flight cancels the deletion before it deletes anything",
  async (api) => {
    const { store, must, ask } = api;
    for (const to of [app, web]) await pushImage(store, to, testImage("early"), ["early"]);
    await must("POST /projects/team/immutabletagrules", {
      tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "v*" }],
      scope_selectors: {
        repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "**" }],
      },
    });
    store.outlive = () => pushInFlight(store, "v1");
    const { text } = await ask("DELETE /projects/team?recursive=true");
    match(text, /team\/web:v1 is immutable, so nothing was deleted/);
    ok(await digestAt(store, "early", app));
    await pushImage(store, app, testImage("later"));
  },
);
