import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { tmpdir } from "node:os";
import { type TestContext, test } from "node:test";
import { setMemoryBudget } from "@sampan/env/memory";
import { createNodeEnv } from "@sampan/env/node";
import { beginUpload, resumeUpload, startS3World } from "../testing/s3-world.ts";
import { partBytesMin } from "./parts.ts";

const MiB = 1024 * 1024;
const content = randomBytes(partBytesMin + 700_001);
const start = content.subarray(0, MiB + 1);
const disks = [tmpdir(), "/var/tmp"];

async function begin(t: TestContext, budgetBytes: number, temporaryDirectories: string[]) {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const budget = setMemoryBudget(env, budgetBytes);
  const world = await startS3World(t);
  return { world, budget, blobs: await world.open({ temporaryDirectories }, env) };
}

test("parts larger than the budget go through a file, also for a retry", async (t) => {
  const { world, budget, blobs } = await begin(t, MiB, ["/no/such/directory", ...disks]);
  let parts = 0;
  world.s3.fault = ({ operation }) =>
    operation === "UploadPart" && ++parts === 1
      ? { type: "refuse", status: 503, code: "SlowDown" }
      : null;
  const location = await beginUpload(blobs, start);
  const upload = await resumeUpload(blobs, location, content.subarray(start.length));
  assert.ok(budget.usedBytes <= MiB / 2);
  await upload.commit();
  assert.ok(world.stored(location)?.equals(content));
  assert.deepEqual([parts, budget.usedBytes], [3, 0]);
});

test("without a disk, uploads take turns, even if a part exceeds the budget", async (t) => {
  const { world, budget, blobs } = await begin(t, 3 * MiB, []);
  const push = async () => {
    const upload = await blobs.create();
    await upload.append(content);
    assert.ok(budget.usage("part").bytes <= partBytesMin);
    await upload.commit();
    assert.ok(world.stored(upload.location)?.equals(content));
  };
  await Promise.all([push(), push(), push()]);
  assert.equal(budget.usedBytes, 0);
});

test("a part that fits nowhere is refused, and leaves no memory taken", async (t) => {
  const { budget, blobs } = await begin(t, MiB, []);
  await assert.rejects((await blobs.create()).append(start), { code: "unavailable" });
  assert.equal(budget.usedBytes, 0);
});

test("an upload that is deleted, or that S3 rejects, returns its memory", async (t) => {
  const { world, budget, blobs } = await begin(t, MiB, disks);
  const deleted = await blobs.create();
  await deleted.append(start);
  await blobs.delete(deleted.location);
  assert.equal(budget.usedBytes, 0);
  await assert.rejects(deleted.commit(), { code: "upload-conflict" });
  world.s3.fault = () => ({ type: "refuse", status: 400, code: "BadRequest" });
  await assert.rejects(beginUpload(blobs, start));
  assert.equal(budget.usedBytes, 0);
});
