// The usage counter in virtual time, with concurrent pushes.

import assert from "node:assert/strict";
import test from "node:test";
import { transactionAgeMsMax } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import type { ProjectName } from "../../base/core/project-name.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants, entriesOf } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld } from "../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  overlapped,
  persist,
  pushImage,
  pushManifest,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { readQuotas, setQuota } from "./quotas.store.ts";
import { noteCount } from "./tables.store.ts";
import { createUsageCounter } from "./usage.job.ts";
import { countUsage, listDueCounts, storeCount } from "./usage-count.store.ts";

const team = "team" as ProjectName;
const images = Array.from({ length: 40 }, (_, number) =>
  testImage(`image ${number}`, { layers: ["base", `layer ${number % 7}`] }),
);

/** Pushes while `body` runs, with the counter and the sequencer in the background. */
async function besidePushes(meta: MetaWorld, body: () => Promise<void>): Promise<void> {
  const { env, store } = meta;
  const made = { name: team, public: false, actor: "t", nowMs };
  value(await persist(() => createProject(store, made)));
  const stop = new AbortController();
  const behind = [
    runLoops(env, [createSequencer(env, { store }, { owner: "one" })], stop.signal),
    runLoops(env, [createUsageCounter(env, { store })], stop.signal),
  ];
  let isOver = false;
  const push = async (to: string) => {
    const { random } = meta.world.process(to).env;
    while (!isOver) {
      const image = images[random.int(images.length)];
      if (image !== undefined) await pushImage(store, repository(to), image, ["latest"]);
      await env.clock.sleep(random.int(1_000));
    }
  };
  const pushes = ["team/a", "team/b", "team/c"].map(push);
  await body();
  isOver = true;
  await Promise.all(pushes);
  await env.clock.sleep(30_000);
  stop.abort();
  await Promise.all(behind);
}

for (const seed of [1, 2, 3]) {
  test(`a limit that comes while pushes go on is exact soon after (seed ${seed})`, () =>
    withMeta({ seed, rates: strictStorm }, async (meta) => {
      await besidePushes(meta, async () => {
        await meta.env.clock.sleep(3_000);
        const limit = { project: team, hardBytes: 1_000_000, estimateBytes: 0, actor: "t", nowMs };
        value(await persist(() => setQuota(meta.store, limit)));
        await meta.env.clock.sleep(20_000);
        assert.deepEqual(await meta.read((reader) => entriesOf(reader, "SQ")), []);
        assert.deepEqual(await meta.read(brokenInvariants), []);
      });
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }));
}

test("a count waits for the slowest push that has seen no limit", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    value(await createProject(calm, { name: team, public: false, actor: "t", nowMs }));
    const [image, other] = images;
    assert.ok(image !== undefined && other !== undefined);
    const to = repository("team/a");
    // The first push into a repository would conflict with the limit.
    await pushImage(calm, to, other);
    await uploadBlobs(calm, to, image.blobs);
    const stop = new AbortController();
    const counting = runLoops(env, [createUsageCounter(env, { store: calm })], stop.signal);
    const slow = overlapped(calm, async () => {
      const limit = { project: team, hardBytes: 1_000_000, estimateBytes: 0, actor: "t", nowMs };
      value(await setQuota(calm, limit));
      await env.clock.sleep(transactionAgeMsMax - 1_000);
    });
    value(await pushManifest(slow, to, image));
    await env.clock.sleep(10_000);
    assert.deepEqual(await meta.read((reader) => entriesOf(reader, "SQ")), []);
    assert.deepEqual(await meta.read(brokenInvariants), []);
    stop.abort();
    await counting;
  }));

test("without a limit, what is shown follows the pushes", () =>
  withMeta({}, async (meta) => {
    await besidePushes(meta, () => meta.env.clock.sleep(20_000));
    const [shown] = await meta.read((reader) => readQuotas(reader, [team]));
    assert.equal(shown?.hardBytes, unlimitedBytes);
    const limit = {
      project: team,
      hardBytes: 1_000_000,
      estimateBytes: shown.usedBytes,
      actor: "t",
      nowMs,
    };
    value(await setQuota(meta.store, limit));
    // The invariant check skips estimates, so check this one here.
    const counted = await meta.read((reader) => entriesOf(reader, "Sq"));
    assert.equal(counted.length, 1);
    const stop = new AbortController();
    const running = runLoops(
      meta.env,
      [createUsageCounter(meta.env, { store: meta.store })],
      stop.signal,
    );
    await meta.env.clock.sleep(20_000);
    stop.abort();
    await running;
    const [exact] = await meta.read((reader) => readQuotas(reader, [team]));
    assert.equal(exact?.usedBytes, shown.usedBytes);
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));

test("projects that were never counted do not wait for the pauses between recounts", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    const projects = Array.from({ length: 30 }, (_, n) => `team${n || ""}` as ProjectName);
    for (const name of projects) {
      value(await createProject(calm, { name, public: false, actor: "t", nowMs }));
      for (const image of images.slice(0, 3)) await pushImage(calm, repository(`${name}/a`), image);
    }
    const stop = new AbortController();
    const running = [
      runLoops(env, [createSequencer(env, { store: calm }, { owner: "one" })], stop.signal),
      runLoops(env, [createUsageCounter(env, { store: calm })], stop.signal),
    ];
    await env.clock.sleep(4_000);
    stop.abort();
    await Promise.all(running);
    const shown = await meta.read((reader) => readQuotas(reader, projects));
    const { bytes } = await meta.read((reader) => countUsage(reader, team, 10));
    assert.ok(bytes > 0);
    assert.deepEqual(new Set(shown.map(({ usedBytes }) => usedBytes)), new Set([bytes]));
  }));

test("a count is shown although another registry has already requested the next one", () =>
  withMeta({}, async (meta) => {
    const { calm } = meta;
    value(await createProject(calm, { name: team, public: false, actor: "t", nowMs }));
    await pushImage(calm, repository("team/a"), testImage("image"));
    const request = () => calm.transact(async (transaction) => noteCount(transaction, team));
    const listDue = () => meta.read((reader) => listDueCounts(reader, { after: null, limit: 9 }));
    await request();
    const [due] = await listDue();
    assert.ok(due !== undefined);
    await request();
    value(await storeCount(calm, due));
    const [shown] = await meta.read((reader) => readQuotas(reader, [team]));
    const { bytes } = await meta.read((reader) => countUsage(reader, team, 10));
    assert.equal(shown?.usedBytes, bytes);
    const [next] = await listDue();
    assert.deepEqual([due.isFirst, next?.project, next?.isFirst], [true, team, false]);
  }));
