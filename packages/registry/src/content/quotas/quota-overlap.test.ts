// Runs every pair of writes that change a project's usage or limit, one of them between the other's
// reads and its commit. Whatever their results, the usage is exact afterwards; with a new limit, it
// is exact after the count.

import assert from "node:assert/strict";
import test from "node:test";
import { ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { ProjectName } from "../../base/core/project-name.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../base/meta/testing/meta-world.ts";
import {
  countDue,
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteManifest } from "../manifests/manifest-removal.ts";
import { deleteRepository } from "../repositories/repository-deletion.store.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { setQuota } from "./quotas.store.ts";

const project = "team" as ProjectName;
const a = repository("team/a");
const b = repository("team/b");
const [one, two, three] = ["one", "two", "three"].map((name) =>
  testImage(name, { layers: ["base", `${name} layer`] }),
) as [TestManifest, TestManifest, TestManifest];
const by = { actor: "t", nowMs };
const plenty = 1_000_000;

/** The project has `one` and `two`, and `b` has only `one`. Every repository has all blobs. */
async function prepare(meta: MetaWorld, storageLimitBytes: number): Promise<void> {
  const made = { name: project, public: false, storageLimitBytes, ...by };
  value(await createProject(meta.calm, made));
  await pushImage(meta.calm, a, one);
  await pushImage(meta.calm, a, two);
  await pushImage(meta.calm, b, one);
  for (const to of [a, b]) await uploadBlobs(meta.calm, to, [...two.blobs, ...three.blobs]);
}

type Operation = (store: Store) => Promise<Result<unknown, { readonly code: string }>>;

const operations: Readonly<Record<string, Operation>> = {
  "push what is new": (store) => pushManifest(store, a, three),
  "push it elsewhere in the project": (store) => pushManifest(store, b, three),
  "push what another repository has": (store) => pushManifest(store, b, two),
  "delete what another repository has": (store) =>
    deleteManifest(store, { repository: a, digest: one.digest, ...by }),
  "delete that from the other": (store) =>
    deleteManifest(store, { repository: b, digest: one.digest, ...by }),
  "delete the only one of its kind": (store) =>
    deleteManifest(store, { repository: a, digest: two.digest, ...by }),
  "delete a repository": (store) => deleteRepository(store, { repository: a, ...by }),
  "set a limit": (store) =>
    setQuota(store, { project, hardBytes: plenty, estimateBytes: 5, ...by }),
  "remove the limit": (store) =>
    setQuota(store, { project, hardBytes: unlimitedBytes, estimateBytes: 0, ...by }),
  "count the usage": (store) => countDue(store).then(ok),
};

for (const [first, runFirst] of Object.entries(operations)) {
  for (const [second, runSecond] of Object.entries(operations)) {
    for (const limit of [unlimitedBytes, plenty]) {
      const where = limit === unlimitedBytes ? "without a limit" : "with a limit";
      test(`${where}: ${first}, while another does: ${second}`, () =>
        withMeta({}, async (meta) => {
          await prepare(meta, limit);
          const store = overlapped(meta.calm, async () => {
            await runSecond(meta.calm);
          });
          await runFirst(store);
          await countDue(meta.calm);
          assert.deepEqual(await meta.read(brokenInvariants), []);
        }));
    }
  }
}
