// What pulls get while the lost purges are being listed.

import assert from "node:assert/strict";
import { IoError } from "@sampan/env";
import { withSnapshot } from "../../meta/snapshot.ts";
import { repository, testImage } from "../../meta/testing/meta-world.ts";
import { encodeFile, encodeRow, partName, runName } from "../journal/format.ts";
import { journalState } from "../journal/tables.store.ts";
import { settleLoss } from "../lost-commits/decision.ts";
import { lostCommits } from "../lost-commits/lost-commits.health.ts";
import { lostPurges } from "./tables.store.ts";
import { app, good, hourMs, leaked, type Scene, scenario } from "./testing/scene.ts";

scenario("without a listing, older manifests are refused until the loss is accepted", async (s) => {
  await s.lose(() => s.purge(leaked));
  assert.deepEqual([await s.waitMs(), await s.waitMs()], [5_000, 0]);
  const justPushed = await s.hides(good, Number.MAX_SAFE_INTEGER);
  assert.deepEqual([await s.hides(leaked), justPushed], ["undecided", false]);
  await s.env.clock.sleep(24 * hourMs);
  assert.equal(await s.hides(leaked), "undecided");
  await settleLoss(s.env, s);
  assert.deepEqual([await s.hides(good), await s.mayRepair(leaked)], [false, false]);
});

scenario("a loss that is accepted at once gives the listing five minutes to move", async (s) => {
  await s.lose(() => s.purge(leaked));
  await settleLoss(s.env, s);
  assert.equal(await s.hides(leaked), "undecided");
  await s.env.clock.sleep(299_000);
  assert.equal(await s.hides(leaked), "undecided");
  await s.env.clock.sleep(2_000);
  assert.equal(await s.hides(good), false);
});

scenario("the finding explains the refusals for as long as they last", async (s) => {
  await s.lose(async () => {
    await s.purge(leaked);
    await s.push(testImage("lost"), "lost");
  });
  const { signal } = new AbortController();
  const explains = async () =>
    (await lostCommits.run(s, signal)).map((it) => it.message.includes("503"));
  assert.deepEqual(await explains(), [true]);
  await s.compare();
  assert.deepEqual(await explains(), [false]);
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
 * after the first half, whose rows are from before the cut. Returns what the gate does in each minute with the
 * first repository, the purged manifest and the last repository, without repetitions.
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
  await settleLoss(s.env, s);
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
  await s.env.clock.sleep(hourMs);
  await settleLoss(s.env, s);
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
