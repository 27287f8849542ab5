// The scrub in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { computeDigest } from "@sampan/oci/model";
import { s3Error } from "@sampan/oci/s3/errors";
import { buildImage } from "@sampan/oci/testing";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import { readBlobBody } from "../../../base/blobs/whole-body.ts";
import { epochRecord } from "../../../base/meta/epoch.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import {
  type MetaWorld,
  repository,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import {
  type Configuration,
  checkChange,
} from "../../../base/settings/system/configuration.core.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { damage, listMarked } from "../../../content/damage/testing/damaging.ts";
import { layerOf, storeImage } from "../../../content/lazy-pull/testing/images.ts";
import { createHold } from "../../../recovery/backup/holds.store.ts";
import { readHeldBlob } from "../../../recovery/backup/reading.ts";
import { contentUnreadable } from "../damage.health.ts";
import type { ScrubDeps } from "./pass.ts";
import { initialState, newPass, nextStartMs } from "./scrub.core.ts";
import { scrubOverdue } from "./scrub.health.ts";
import { createScrub } from "./scrub.job.ts";
import { changeScrub, readScrub, requestScrub } from "./scrub.store.ts";

const dayMs = 86_400_000;
const [lost, altered] = [layerOf("lost"), layerOf("altered")];
/** With its config and manifest, it has 30 records. */
const image = buildImage([lost, altered, ...Array.from({ length: 26 }, (_, n) => layerOf(`${n}`))]);

async function openWorld({ env, calm: store }: MetaWorld, isRemote: boolean) {
  const memory = createMemoryBlobs(env);
  await storeImage({ store, blobs: memory }, repository("library/app"), image);
  const stats: string[] = [];
  const faults = { isDown: false, denial: null as Error | null };
  const blobs = overriding(memory, {
    isRemote,
    body: (location, range) =>
      faults.denial === null
        ? memory.body(location, range)
        : { type: "stream", bytes: range.end, open: () => Promise.reject(faults.denial) },
    async stat(location) {
      if (faults.isDown) throw new IoError("unavailable", "the bucket is down");
      stats.push(location);
      return memory.stat(location);
    },
  });
  const hash: ScrubDeps["hash"] = async (body) => computeDigest(await readBlobBody(body));
  const deps = { env, store, blobs, hash };
  const stops: (() => Promise<void>)[] = [];
  return {
    ...deps,
    stats,
    faults,
    start(instance: string) {
      const stop = new AbortController();
      const running = runLoops(deps.env, [createScrub({ ...deps, instance })], stop.signal);
      stops.push(() => {
        stop.abort();
        return running;
      });
    },
    stop: () => Promise.all(stops.map((stop) => stop())),
    async after(seconds: number) {
      await env.clock.sleep(1000 * seconds);
      return (await readScrub(deps)).state;
    },
    configure: async (change: Partial<Configuration>) =>
      value(await changeConfiguration(store, { change, actor: "tester", nowMs: 0 })),
    findings: async () =>
      JSON.stringify(await scrubOverdue.run(deps, new AbortController().signal)),
  };
}

type World = Awaited<ReturnType<typeof openWorld>>;

function scrubTest(name: string, body: (world: World) => Promise<void>, isRemote = false): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const world = await openWorld(meta, isRemote);
      await body(world).finally(world.stop);
    }),
  );
}

for (const isRemote of [false, true]) {
  scrubTest(
    `a scheduled scrub checks ${isRemote ? "sizes in S3" : "digests on disk"}`,
    async (w) => {
      await w.configure({ scrub_interval: "2m" });
      w.start("a");
      assert.equal((await w.after(200)).last?.damaged, 0);
      await damage(w, lost.digest, "lose");
      await damage(w, altered.digest, "alter");
      const expected = isRemote ? [lost.digest] : [lost.digest, altered.digest].sort();
      assert.equal((await w.after(130)).last?.damaged, expected.length);
      assert.deepEqual(await listMarked(w), expected);
    },
    isRemote,
  );
}

scrubTest("registries take turns at the set rate, and resume after a restart", async (w) => {
  await w.configure({ scrub_rate: "64KiB" });
  await requestScrub(w);
  w.start("a");
  w.start("b");
  const checked = (await w.after(22.5)).regular?.checked ?? 0;
  assert.ok(checked >= 5 && checked <= 17, `${checked} records`);
  await w.stop();
  w.start("c");
  assert.equal((await w.after(40)).last?.checked, 30);
  assert.equal(w.stats.length, 29);
});

scrubTest("another registry takes over an overdue scrub from one that has crashed", async (w) => {
  await changeScrub(w, ({ state, nowMs }) => {
    const regular = newPass("schedule", "full", nowMs - 31 * dayMs);
    return { ...state, regular, holder: "crashed", beat: 7 };
  });
  w.start("a");
  assert.equal((await w.after(50)).holder, "crashed");
  assert.match(await w.findings(), /overdue/);
  assert.equal((await w.after(50)).last?.checked, 30);
  assert.equal(await w.findings(), "[]");
});

scrubTest("an outage marks nothing, and what it made the scrub skip is a finding", async (w) => {
  w.faults.isDown = true;
  await requestScrub(w);
  w.start("a");
  await w.after(700);
  w.faults.isDown = false;
  assert.equal((await w.after(40)).last?.skipped, 1);
  assert.deepEqual(await listMarked(w), []);
  assert.match(await w.findings(), /could not read 1 /);
  await requestScrub(w);
  await w.after(20);
  assert.equal(await w.findings(), "[]");
});

for (const [cause, status] of [
  ["InvalidObjectState", 403],
  ["KMS.DisabledException", 400],
  ["EACCES", null],
] as const) {
  scrubTest(
    `content that gives ${cause} is reported, and neither marked nor waited for`,
    async (w) => {
      const found = async () =>
        contentUnreadable.run(
          { ...w, verifying: new SingleFlight() },
          new AbortController().signal,
        );
      w.faults.denial =
        status === null
          ? new IoError("io", cause, { code: cause })
          : s3Error("get", { name: cause, message: "", $metadata: { httpStatusCode: status } });
      await requestScrub(w);
      w.start("a");
      assert.equal((await w.after(40)).last?.skipped, 29);
      assert.match((await found())[0]?.message ?? "", new RegExp(`${cause}.*library/app`));
      value(await createHold(w.env, w.store, { id: "b", actor: "tester" }));
      const blob = { digest: lost.digest, bytes: lost.bytes.length, location: "" };
      await assert.rejects(readHeldBlob(w.env, { ...w, version: "1" }, "b", blob), {
        code: "not-found",
      });
      assert.deepEqual(await listMarked(w), []);
      w.faults.denial = null;
      assert.deepEqual(await found(), []);
    },
    status !== null,
  );
}

scrubTest("a new epoch starts a check of existence, even if the scrub is off", async (w) => {
  await w.configure({ scrub_interval: "off" });
  await damage(w, lost.digest, "lose");
  w.start("a");
  await w.after(100);
  assert.deepEqual(await listMarked(w), []);
  await w.store.transact(async (transaction) =>
    epochRecord.put(transaction, null, { id: "new", loss: null }),
  );
  assert.equal((await w.after(15)).recovery, null);
  assert.deepEqual(await listMarked(w), [lost.digest]);
});

test("a time in the future does not put off the next scrub", () => {
  assert.equal(nextStartMs(initialState("first", 400 * dayMs), 30 * dayMs, 5), 5);
});

test("invalid settings are refused", () => {
  const changes = [
    { scrub_interval: "on" },
    { scrub_interval: "400d" },
    { scrub_rate: "20" },
    { scrub_rate: "" },
    { scrub_depth: "deep" },
  ];
  assert.deepEqual(
    changes.filter((change) => checkChange(change).ok),
    [],
  );
  assert.ok(checkChange({ scrub_interval: "off", scrub_rate: "1 GiB/s" }).ok);
});
