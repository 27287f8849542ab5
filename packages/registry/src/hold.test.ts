// Tests the hold in a whole registry: which of its jobs and loops wait, and what it reports.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { createMemoryBlobs } from "./base/blobs/memory.ts";
import { startExecution } from "./base/jobs/executions.ts";
import { type Attributes, jobTasks } from "./base/jobs/records.store.ts";
import { registryIsCopy } from "./base/meta/hold.health.ts";
import { reasonKinds, setHold } from "./base/meta/testing/holds.ts";
import {
  digestOf,
  type MetaWorld,
  pushImage,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "./base/meta/testing/meta-world.ts";
import { deleteArtifact } from "./content/artifacts/deletion/artifact-removal.store.ts";
import { listWork } from "./content/gc/work-queue.ts";
import { listOldestEntries } from "./content/trash/entries/search.store.ts";
import { saveTrashSettings } from "./content/trash/period/period.store.ts";
import { lostCommits } from "./recovery/lost-commits/lost-commits.health.ts";
import { createRegistry } from "./registry.ts";

const original = { repository: "library/app", digest: digestOf("none"), projectId: 1 };
const policy = { projectId: 1, id: 1 };
const image = { ...original, tag: "1" };
const restore = { projectId: 1, actor: "ann", selection: {} };

/** Each job, and whether it waits after a loss and in a copy. "older" waits if it was queued before. */
const jobs: readonly (readonly [string, Attributes, boolean | "older", boolean])[] = [
  ["RETENTION", { policy: 1, isDryRun: false }, true, false],
  ["RETENTION", { policy: 1, isDryRun: true }, false, false],
  ["GARBAGE_COLLECTION", { delete_untagged: false }, true, true],
  ["GARBAGE_COLLECTION", { dry_run: true }, false, false],
  ["PURGE_AUDIT_LOG", {}, true, false],
  ["PURGE_AUDIT_LOG", { dry_run: true }, false, false],
  ["ESTARGZ_TAG_CLEANUP", original, true, false],
  ["REPLICATION", { policyId: 1 }, true, true],
  ["P2P_PREHEAT_SCHEDULE", policy, true, true],
  ["P2P_PREHEAT", { policy, image, isManual: true }, true, true],
  ["P2P_PREHEAT", { policy, image, isManual: false }, "older", true],
  ["RESTORE", restore, "older", false],
];

async function withRegistry({ env, calm }: MetaWorld, body: () => Promise<void>): Promise<void> {
  const limits = { uploadExpiryMs: 60_000, graceMs: 60_000, hashWorkers: 0 };
  const options = {
    ...limits,
    version: "1",
    externalUrl: null,
    auth: "none",
    instance: "a",
  } as const;
  const registry = createRegistry(env, { store: calm, blobs: createMemoryBlobs(env) }, options);
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const running = registry.run(stop.signal);
  try {
    await env.clock.sleep(10_000);
    await body();
  } finally {
    stop.abort();
    await running;
    await registry.close();
  }
}

for (const reason of reasonKinds) {
  // Its jobs run and only add elsewhere. The claims on the blobs, not the hold, guard shared ones.
  const isUnconfirmed = reason === "restored" || reason === "moved";

  test(`jobs wait for their effects (${reason}), and start once the hold ends`, () =>
    withMeta({}, async (meta) => {
      const { env, calm, read } = meta;
      const sinceMs = env.clock.now();
      await setHold(calm, reason, sinceMs);
      const expected = new Map<number, boolean>();
      for (const [kind, parameters, afterLoss, inCopy] of jobs) {
        for (const nowMs of [sinceMs - 1, sinceMs + 1]) {
          const request = { vendor: { type: kind, id: 0 }, attributes: {}, nowMs, actor: null };
          const tasks = [{ kind, parameters }];
          const { firstTask } = value(
            await startExecution(calm, { ...request, trigger: "MANUAL", tasks }),
          );
          const waits = afterLoss === "older" ? nowMs < sinceMs : afterLoss;
          expected.set(firstTask, reason === "loss" ? waits : inCopy && !isUnconfirmed);
        }
      }
      const waiting = async () =>
        (await read((at) => jobTasks.getMany(at, [...expected.keys()]))).map(
          (task) => task?.runs === 0,
        );
      await withRegistry(meta, async () => {
        assert.deepEqual(await waiting(), [...expected.values()]);
        await setHold(calm, reason, null);
        // Retention keeps its slots while it waits for reports of pulls.
        await env.clock.sleep(30_000);
        assert.ok(!(await waiting()).includes(true));
      });
    }));

  test(`garbage and the recycle bin (${reason}), and the one finding`, () =>
    withMeta({}, async (meta) => {
      const { env, calm, read } = meta;
      value(await saveTrashSettings(calm, { retentionMs: 86_400_000 }));
      const app = repository("library/app");
      const deleted = testImage("deleted");
      await pushImage(calm, app, deleted, ["1"]);
      const by = { actor: "ann", nowMs: env.clock.now() };
      value(await deleteArtifact(calm, { repository: app, digest: deleted.digest, ...by }));
      await uploadBlobs(calm, app, [digestOf("garbage")]);
      await setHold(calm, reason, env.clock.now());
      meta.world.main.jumpWallClock(3_650 * 86_400_000);
      async function observe() {
        const { signal } = new AbortController();
        const found = [lostCommits, registryIsCopy].map((check) =>
          check.run({ store: calm }, signal),
        );
        const garbage = await read((at) => listWork(at, "linked", { after: null, limit: 1 }));
        return {
          entries: (await read((at) => listOldestEntries(at, { limit: 1 }))).length,
          garbage: garbage.length,
          commands: (await Promise.all(found))
            .flat()
            .map(({ remedy }) => /store (accept-loss|connect)/.exec(remedy)?.[1]),
        };
      }
      await withRegistry(meta, async () => {
        trustedTime(env.clock).confirm();
        await env.clock.sleep(10_000);
        const isLoss = reason === "loss";
        assert.deepEqual(await observe(), {
          entries: isLoss ? 1 : 0,
          garbage: isUnconfirmed ? 0 : 1,
          commands: [isLoss ? "accept-loss" : "connect"],
        });
        await setHold(calm, reason, null);
        await env.clock.sleep(10_000);
        assert.deepEqual(await observe(), { entries: 0, garbage: 0, commands: [] });
      });
    }));
}
