import assert from "node:assert/strict";
import { createMemoryBlobs } from "../../blobs/memory.ts";
import { findRepository } from "../../content/repositories/repositories.ts";
import { finishDeletion } from "../../content/repositories/repository-removal.ts";
import { worldTest } from "../../distribution/testing/registry-world.ts";
import { JobLog } from "../../jobs/job-log.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { by } from "../../meta/testing/deletion-world.ts";
import { repository, value } from "../../meta/testing/meta-world.ts";
import { condemnRepository } from "../projects/repository-deletion.store.ts";
import { createSbomJob } from "./generate.job.ts";
import { sbomRecords } from "./sbom-records.store.ts";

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
