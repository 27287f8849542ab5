// What pulls get while the lost purges are being listed.

import assert from "node:assert/strict";
import { IoError } from "@sampan/env";
import { epochRecord, readEpoch } from "../../base/meta/epoch.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { lostPurges } from "../../content/journal/lost-purges.store.ts";
import { encodeFile, encodeRow, partName, runName } from "../journal/format.ts";
import { journalState } from "../journal/tables.store.ts";
import { settleLoss } from "../lost-commits/decision.ts";
import { unlistedPurges } from "./comparison.health.ts";
import { resumePulls } from "./progress.store.ts";
import { app, good, hourMs, leaked, type Scene, scenario } from "./testing/scene.ts";

const resume = (s: Scene) =>
  s.store.transact((it) =>
    resumePulls(it, { nowMs: s.env.clock.now(), uncheckedMs: s.watch.uncheckedMs() }),
  );

/** Begins another epoch, as a further failover does. */
async function failOver(s: Scene): Promise<void> {
  const before = await withSnapshot(s.store, readEpoch);
  await s.store.transact(async (it) => epochRecord.put(it, null, { ...before, isOver: true }));
  s.restart();
  assert.notEqual((await withSnapshot(s.store, readEpoch)).id, before.id);
}

scenario("without a listing, older manifests are refused until pulls are resumed", async (s) => {
  await s.lose(() => s.purge(leaked));
  assert.deepEqual([await s.waitMs(), await s.waitMs()], [5_000, 0]);
  const justPushed = await s.hides(good, Number.MAX_SAFE_INTEGER);
  assert.deepEqual([await s.hides(leaked), justPushed], ["undecided", false]);
  await s.env.clock.sleep(24 * hourMs);
  assert.equal(await s.hides(leaked), "undecided");
  await resume(s);
  assert.deepEqual([await s.hides(good), await s.mayRepair(leaked)], [false, false]);
  await failOver(s);
  assert.deepEqual([await s.waitMs(), await s.hides(good), await s.isHeld()], [0, false, true]);
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

scenario("accepting the loss changes no refusal, even after another failover", async (s) => {
  await s.lose(() => s.purge(leaked));
  await settleLoss(s.env, s);
  const refusals = async () => [
    await s.hides(leaked),
    await s.hides(good, Number.MAX_SAFE_INTEGER),
  ];
  assert.deepEqual(await refusals(), ["undecided", false]);
  await failOver(s);
  assert.deepEqual(await refusals(), ["undecided", false]);
  await s.compare();
  await failOver(s);
  assert.equal(await s.hides(good), false);
});

scenario("a failover that has lost nothing refuses no pull, even after accept-loss", async (s) => {
  await s.journal();
  await failOver(s);
  await settleLoss(s.env, s);
  assert.deepEqual([await s.waitMs(), await s.hides(good)], [0, false]);
});

scenario("resuming pulls does not apply to a loss after the listing", async (s) => {
  await s.lose(() => s.push(testImage("lost"), "lost"));
  await resume(s);
  await s.compare();
  await s.lose(() => s.purge(leaked));
  assert.equal(await s.hides(leaked), "undecided");
});

scenario("the refusals have a finding for as long as they last", async (s) => {
  await s.lose(() => s.purge(leaked));
  const count = async () => (await unlistedPurges.run(s, new AbortController().signal)).length;
  await settleLoss(s.env, s);
  assert.equal(await count(), 1);
  await s.compare();
  assert.equal(await count(), 0);
});

/** Loses a purge, and starts a registry that cannot read the counter files. Returns what ends the stall. */
async function loseUnnoticed(s: Scene): Promise<() => void> {
  await s.journal();
  const goBack = await s.copy({ isNoticed: false });
  await s.purge(leaked);
  await s.journal();
  const { sideFiles } = s.disk;
  const { list } = sideFiles;
  sideFiles.list = (folder) => (folder === "epochs" ? new Promise(() => {}) : list(folder));
  await goBack();
  return () => void Object.assign(sideFiles, { list });
}

scenario("while the counter files stall, older manifests are refused", async (s) => {
  const endStall = await loseUnnoticed(s);
  assert.deepEqual([await s.waitMs(), await s.hides(leaked)], [5_000, "undecided"]);
  assert.equal(await s.hides(good, Number.MAX_SAFE_INTEGER), false);
  const [finding] = await unlistedPurges.run(s, new AbortController().signal);
  assert.match(finding?.message ?? "", /sampan\.epochs/);
  endStall();
  await s.watch.isCertain();
  assert.equal(await s.hides(leaked), "undecided");
  await s.compare();
  assert.deepEqual([await s.hides(good), await s.has(leaked)], [false, [false]]);
});

scenario("resuming pulls does not wait for the counter files", async (s) => {
  await loseUnnoticed(s);
  assert.deepEqual(await resume(s).then((it) => it.type === "committed" && it.value), true);
  assert.deepEqual([await s.waitMs(), await s.hides(good)], [0, false]);
});

for (const fault of ["fails", "hangs"]) {
  scenario(`a purged image is not served while reading the journal ${fault}`, async (s) => {
    await s.lose(() => s.purge(leaked));
    const { clock } = s.env;
    const { sideFiles } = s.disk;
    const { read } = sideFiles;
    const untilMs = clock.monotonic() + 45_000;
    sideFiles.read = async (folder, name) => {
      if (folder === "journal" && clock.monotonic() < untilMs) {
        if (fault === "fails") throw new IoError("io", "unreadable");
        await clock.sleep(untilMs - clock.monotonic());
      }
      return read(folder, name);
    };
    const comparing = s.compare();
    assert.deepEqual([await s.waitMs(), await s.hides(leaked)], [5_000, "undecided"]);
    await clock.sleep(35_000);
    assert.equal(await s.hides(leaked), "undecided");
    await comparing;
    assert.deepEqual([await s.hides(good), await s.has(leaked)], [false, [false]]);
  });
}

/**
 * Adds 20 files to the journal, which take a minute each, one after the other. The purged manifest comes
 * after the first half, whose rows are from before the cut. Returns what the gate does in each minute with
 * the first repository, the purged manifest and the last repository, without repetitions.
 */
async function listSlowly(s: Scene, fails: (file: number) => boolean): Promise<string[]> {
  await s.lose(() => s.purge(leaked));
  const { clock, random } = s.env;
  const { sideFiles } = s.disk;
  const { timeline, lastRun } =
    (await withSnapshot(s.store, (it) => journalState.get(it, null))) ?? assert.fail();
  const others = ["a", "z"].flatMap((first) =>
    Array.from({ length: 10 }, (_, at) => repository(`library/${first}${at}`)),
  );
  const digests = Array.from({ length: 256 }, (_, at) => testImage(`${at}`).digest).sort();
  const run = runName(timeline, lastRun + 100, random.uuid());
  const files = others.map((_, at) => partName(run, at));
  for (const [at, name] of others.entries()) {
    const lines = digests.map((digest) => {
      const of = { type: "manifest", repository: name, digest } as const;
      const entry = { type: "deletion", of, deletedMs: 1 } as const;
      return encodeRow({ run: name < app ? lastRun : lastRun + 100, entry });
    });
    await sideFiles.write("journal", partName(run, at), encodeFile(partName(run, at), lines));
  }
  const { read } = sideFiles;
  let freeMs = 0;
  sideFiles.read = async (folder, name) => {
    if (files.includes(name)) {
      freeMs = Math.max(freeMs, clock.monotonic()) + 60_000;
      await clock.sleep(freeMs - clock.monotonic());
    }
    if (fails(files.indexOf(name))) throw new IoError("io", "unreadable");
    return read(folder, name);
  };
  const comparing = s.compare(hourMs);
  const shown = { digest: good.digest, pushedMs: 0 };
  const seen: string[] = [];
  for (let minute = 0; minute < 59; minute += 1) {
    const [first, last] = await withSnapshot(s.store, async (it) => [
      await s.gate.hides(it, repository("library/a0"), shown),
      await s.gate.hides(it, repository("library/z9"), shown),
    ]);
    const isServed = !(await s.hides(leaked)) && (await s.has(leaked))[0];
    const state = `${first} ${isServed ? "served" : "hidden"} ${last}`;
    if (seen.at(-1) !== state) seen.push(state);
    await clock.sleep(60_000);
  }
  await comparing;
  return seen;
}

for (const failures of [0, 1]) {
  scenario(
    `a purged image is not served during a long listing with ${failures} retries`,
    async (s) => {
      let left = failures;
      assert.deepEqual(await listSlowly(s, (file) => file === 8 && left-- > 0), [
        "undecided hidden undecided",
        "false hidden undecided",
        "false hidden false",
      ]);
    },
  );
}

scenario("a listing that always fails at one file serves only what it has passed", async (s) => {
  const seen = await listSlowly(s, (file) => file === 12);
  assert.deepEqual(seen.slice(1), ["false hidden undecided"]);
  await resume(s);
  const shown = { digest: good.digest, pushedMs: 0 };
  const last = await withSnapshot(s.store, async (it) =>
    s.gate.hides(it, repository("library/z9"), shown),
  );
  assert.deepEqual([last, await s.hides(leaked)], [false, "undecided"]);
});

scenario("a purge that an unfinished listing has found stays refused", async (s) => {
  await s.lose(() => s.purge(leaked));
  const of = { repository: app, digest: leaked.digest };
  await s.store.transact(async (it) => lostPurges.put(it, of, { deletedMs: 0, projectIds: [1] }));
  assert.equal(await s.hides(good), "undecided");
  await resume(s);
  assert.deepEqual([await s.hides(good), await s.hides(leaked)], [false, "undecided"]);
});

scenario("read-only mode hides a purged image, and deletes it when it ends", async (s) => {
  await s.lose(() => s.purge(leaked));
  await s.setReadOnly(true);
  await s.compare();
  assert.deepEqual(await s.has(leaked), [true]);
  assert.deepEqual([await s.hides(good), await s.hides(leaked)], [false, true]);
  await s.setReadOnly(false);
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});
