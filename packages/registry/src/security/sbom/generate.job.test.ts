import assert from "node:assert/strict";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { JobLog } from "../../base/jobs/job-log.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { by } from "../../base/meta/testing/deletion-world.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { sbomRecords } from "../../content/assessments/sbom-records.store.ts";
import { worldTest } from "../../content/distribution/testing/registry-world.ts";
import { findRepository } from "../../content/repositories/repositories.ts";
import { condemnRepository } from "../../content/repositories/repository-deletion.store.ts";
import { finishDeletion } from "../../content/repositories/repository-removal.ts";
import { createSbomJob } from "./generate.job.ts";

worldTest("an SBOM does not recreate a repository that is being deleted", {}, async (w) => {
  const { env, store } = w;
  const app = repository("library/app");
  const image = await w.pushImage(app, "v1", "image");
  const request = { repository: app, digest: image.digest, reportId: "report" };
  await store.transact(async (transaction) =>
    sbomRecords.put(transaction, request, {
      type: "image",
      task: 1,
      reportId: request.reportId,
      status: "Running",
      message: "",
      startMs: by.nowMs,
      endMs: null,
      documents: null,
    }),
  );
  async function inventory() {
    value(await condemnRepository(store, { repository: app, ...by }));
    return { distribution: null, packages: [], warnings: [] };
  }
  // The deletion finishes just before the job stores its first blob.
  const blobs = createMemoryBlobs(env);
  const create = blobs.create.bind(blobs);
  blobs.create = () => finishDeletion(store, app).then(() => create());

  const job = createSbomJob(env, { store, blobs, scans: { inventory } }, { version: "1" });
  const log = new JobLog(env.clock, 0);
  await job.run({ env, execution: 1, log, report() {} }, request, new AbortController().signal);
  assert.equal(await withSnapshot(store, (reader) => findRepository(reader, app)), null);
});
