// Continuous backups of a source in memory, whose history says what each restore must give.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type Env, IoError } from "@sampan/env";
import { listFolders } from "../catalog.ts";
import { deleteBackup } from "../prune.ts";
import { backUp, createTestEnv, pathsIn, signal } from "../testing/fixtures.ts";
import { createMemoryDestination } from "../testing/memory-destination.ts";
import { createMemoryLogSource } from "../testing/memory-log-source.ts";
import { verifyBackup } from "../verify.ts";
import { type ContinuousOptions, type Notice, runContinuousBackup } from "./continuous.ts";
import { NotRestorable, openPoint, type PointOptions } from "./point-reader.ts";
import { listLogs, mergeRanges, verifyLogs } from "./ranges.ts";

const hourMs = 3_600_000;

/** Its time passes only when a test moves it. A sleep only yields to other work. */
function createWorld(t: TestContext) {
  const source = createMemoryLogSource();
  const base = createTestEnv();
  const sleep = (_ms: number, stop?: AbortSignal) => setTimeout(1, undefined, { signal: stop });
  const env: Env = { ...base, clock: { ...base.clock, monotonic: () => source.timeMs, sleep } };
  const destination = createMemoryDestination();
  const ranges = async (from = destination) => mergeRanges((await listLogs(from))?.spans ?? []);

  function start(options: Partial<ContinuousOptions> = {}, to = destination) {
    const notices: Notice[] = [];
    const stopper = new AbortController();
    const onNotice = (notice: Notice) => void notices.push(notice);
    const settings = {
      passphrase: null,
      keep: null,
      fullEveryMs: 24 * hourMs,
      onNotice,
      ...options,
    };
    const running = runContinuousBackup(env, { source, destination: to }, settings, stopper.signal);
    const stop = () => {
      stopper.abort();
      return running;
    };
    t.after(stop);
    const count = (type: Notice["type"]) => notices.filter((notice) => notice.type === type).length;
    return { count, stop };
  }

  /** Lets time pass until everything so far can be restored, and returns that timestamp. */
  async function settle(to = destination): Promise<bigint> {
    const now = await source.now();
    let { rounds } = source;
    await until(async () => {
      // Time stands still during writes, so their speed cannot make a full backup due.
      const isBackingUp = [...to.files.keys()].some((path) => /^locks.(create|delete)/.test(path));
      if (source.rounds > rounds && !isBackingUp) source.timeMs += 10_000;
      rounds = source.rounds;
      return ((await ranges(to)).at(-1)?.to ?? 0n) >= now;
    });
    return now;
  }

  async function write(changes: Record<string, string | null>): Promise<bigint> {
    const timestamp = source.commit(changes);
    await settle();
    return timestamp;
  }

  async function check(options: PointOptions, from = destination): Promise<void> {
    const reader = await openPoint(env, from, options, signal);
    const found: string[][] = [];
    try {
      for await (const items of reader.items()) {
        for (const item of items)
          if (item.type === "record") found.push([`${item.key}`, `${item.value}`]);
      }
    } finally {
      await reader.close();
    }
    assert.deepEqual(
      found,
      source.entriesAt(options.to === "latest" ? await source.now() : options.to),
    );
  }

  async function verify(from = destination) {
    const verified = await verifyBackup(env, from, {}, signal);
    return (await verifyLogs(env, from, { verified }, signal)) ?? assert.fail("no log");
  }
  const segments = () => pathsIn(destination, "log/segments/");
  return { env: base, source, destination, ranges, start, settle, write, check, verify, segments };
}

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await setTimeout(1);
}

test("every time is restored, although changes arrive late, early and twice", async (t) => {
  const { source, start, settle, write, check, ranges, segments } = createWorld(t);
  const before = source.commit({ k1: "old", k3: "old", untouched: "old" });
  const backup = start();
  await settle();
  const times: bigint[] = [];
  for (let round = 0; round < 17; round++) {
    times.push(source.commit({ [`k${round % 7}`]: `first ${round}`, [`k${round % 3}`]: "" }));
    times.push(await write({ [`k${round % 5}`]: null, [`k${round % 7}`]: `second ${round}` }));
  }
  const written = await segments();
  source.timeMs += hourMs;
  await settle();
  assert.deepEqual(await segments(), written, "an idle log gains no files");
  source.commit({ last: "before the stop" });
  assert.equal((await backup.stop()).isFlushed, true);

  for (const to of times.slice(0, 14)) await check({ to });
  await check({ to: "latest", sortBytes: 1 });
  for (const to of [before, await source.now()]) {
    await assert.rejects(check({ to }), { message: /outside the log/, ranges: await ranges() });
  }
});

test("after a crash at any write, the listed times are right, and no gap follows", async (t) => {
  const { source, destination, start, settle, write, check, ranges, verify } = createWorld(t);
  const crashes: Map<string, Buffer>[] = [];
  destination.beforeChange = (operation, path) => {
    if (operation === "sync" || path.startsWith("locks/")) return;
    crashes.push(new Map([...destination.files].filter(([name]) => !name.startsWith("locks/"))));
  };
  const backup = start({ keep: 2 });
  await settle();
  const times: bigint[] = [];
  for (let day = 1; day <= 2; day++) {
    times.push(await write({ a: `${day}`, [`b${day}`]: "new", [`b${day - 1}`]: null }));
    source.timeMs += 24 * hourMs;
    await until(() => backup.count("backup") > day);
    await settle();
  }
  await backup.stop();

  assert.ok(crashes.length > 15);
  for (const crashed of crashes.map((files) => createMemoryDestination(files))) {
    const [before] = await ranges(crashed);
    if (before !== undefined) await check({ to: before.to }, crashed);
    const resumed = start({}, crashed);
    await settle(crashed);
    await resumed.stop();
    const {
      problems,
      ranges: [after = assert.fail(), ...others],
    } = await verify(crashed);
    assert.deepEqual([problems, others, after.from], [[], [], (before ?? after).from]);
    for (const to of [...times, after.to]) if (to >= after.from) await check({ to }, crashed);
  }
});

test("a missing, altered or misplaced file is refused with the times that remain", async (t) => {
  const { source, destination, start, settle, write, check, verify, segments } = createWorld(t);
  source.commit({ a: "0" });
  const backup = start();
  await settle();
  const first = await write({ a: "1" });
  await write({ a: "2" });
  await backup.stop();
  const last = (await segments()).at(-1);
  const paths = [...destination.files.keys()].filter((path) => /^log.*\d$|records-/.test(path));
  // A change that arrives again after a commit is in two segments.
  assert.ok(paths.length >= 4);
  for (const [index, path] of paths.entries()) {
    const intact = destination.files.get(path) ?? assert.fail();
    const altered = Buffer.from(intact).fill("7", 20, 21);
    const other = destination.files.get(paths.at(index - 1) ?? "");
    for (const bytes of [undefined, intact.subarray(0, -1), altered, other]) {
      const damaged = createMemoryDestination(new Map(destination.files));
      if (bytes === undefined) damaged.files.delete(path);
      else damaged.files.set(path, bytes);
      const error = await check({ to: "latest" }, damaged).catch((thrown: unknown) => thrown);
      assert.ok(
        error instanceof NotRestorable && error.message.includes(path),
        `${path}: ${error}`,
      );
      assert.deepEqual((await verify(damaged)).ranges, error.ranges);
      for (const { to } of error.ranges) await check({ to }, damaged);
      if (path === last) await check({ to: first }, damaged);
    }
  }
});

test("a full destination stops the reading of changes, is reported, and leaves no gap", async (t) => {
  const { source, destination, start, settle, check, ranges } = createWorld(t);
  const backup = start();
  await settle();
  destination.beforeChange = () => Promise.reject(new IoError("disk-full", "no space"));
  const to = source.commit({ large: "x".repeat(3 << 20) });
  await until(() => source.problem !== null);
  assert.match(`${source.problem}`, /no space/);
  const { rounds, reports } = source;
  source.commit({ large: null });
  await until(() => source.reports > reports + 5);
  assert.equal(source.rounds, rounds);
  destination.beforeChange = () => undefined;
  await backup.stop();
  assert.deepEqual(
    [source.problem, backup.count("failing"), (await ranges()).length],
    [null, 1, 1],
  );
  await check({ to });
  await check({ to: "latest" });
});

test("a broken log leaves a gap, and the backups after gaps do not displace older times", async (t) => {
  const { source, destination, start, settle, write, check, ranges } = createWorld(t);
  const backup = start({ keep: 2 });
  await settle();
  const before = await write({ a: "1" });
  for (let round = 1; round <= 3; round++) {
    source.timeMs += 60_000;
    const to = source.bypass({ a: `imported ${round}` });
    await settle();
    await assert.rejects(check({ to }), /has a gap/);
  }
  assert.equal((await ranges()).length, 4);
  await check({ to: before });
  await check({ to: "latest" });

  source.timeMs += 25 * hourMs;
  await until(() => backup.count("backup") === 5);
  await backup.stop();
  assert.equal((await listFolders(destination)).length, 2);
  assert.equal((await pathsIn(destination, "log/")).length, 2, "one head and its witness remain");
});

test("a backup during which the log broke is not built on", async (t) => {
  const { source, destination, start, settle, ranges } = createWorld(t);
  source.commit({ a: "0" });
  const backup = start();
  await settle();
  destination.beforeChange = async (_, path) => {
    if (!path.includes("records-")) return;
    destination.beforeChange = () => undefined;
    await backup.stop();
    source.bypass({ a: null });
  };
  const { id } = (await backUp(source, destination)).backup;
  start();
  await settle();
  assert.equal((await ranges()).length, 2);
  assert.ok((await listLogs(destination))?.spans.every(({ base }) => base.id !== id));
});

test("the log builds on the backups of other commands, and goes with its last backup", async (t) => {
  const { env, source, destination, start, settle, write, check, segments } = createWorld(t);
  const backup = start();
  await settle();
  await write({ a: "1" });
  const old = await segments();
  const { id } = (await backUp(source, destination, { keep: 1 })).backup;
  await write({ b: "2" });
  await until(() => old.every((path) => !destination.files.has(path)));
  await backup.stop();
  await check({ to: "latest", id });
  await deleteBackup(env, destination, id, signal);
  assert.deepEqual(await pathsIn(destination, ""), ["sampan-backup.json"]);
});

test("a second process takes over from one that hangs, whose late write does no harm", async (t) => {
  const { source, destination, start, settle, check, verify } = createWorld(t);
  const slow = createMemoryDestination(destination.files);
  const first = start({}, slow);
  await settle();
  const hung: (() => void)[] = [];
  slow.beforeChange = () => new Promise((resolve) => hung.push(resolve));
  source.commit({ a: "1" });
  source.timeMs += 5_000;
  await until(() => hung.length > 0);
  source.commit({ a: "2" });
  const [lock = ""] = await pathsIn(destination, "locks/");
  const second = start();
  await until(() => {
    source.timeMs += 1_000;
    return !destination.files.has(lock);
  });
  await settle();
  slow.beforeChange = () => undefined;
  for (const resume of hung) resume();
  await until(() => first.count("failing") > 0);
  await first.stop();
  await second.stop();
  await check({ to: "latest" });
  assert.deepEqual([(await verify()).problems, second.count("backup")], [[], 0]);
});

test("an encrypted log needs its passphrase, and is never continued without it", async (t) => {
  const { env, source, destination, start, settle, write, check, verify } = createWorld(t);
  const passphrase = "secret";
  const encrypted = start({ passphrase });
  await settle();
  const to = await write({ a: "1" });
  await encrypted.stop();
  await check({ to, passphrase });
  await assert.rejects(check({ to }), { code: "passphrase" });
  source.commit({ a: "2" });
  const plain = {
    passphrase: null,
    keep: null,
    fullEveryMs: hourMs,
    onNotice: () => assert.fail(),
  };
  await assert.rejects(
    runContinuousBackup(env, { source, destination }, plain, signal),
    /is encrypted; set/,
  );
  start({ passphrase: "another" });
  await settle();
  await check({ to: "latest", passphrase: "another" });
  const { problems, ranges } = await verify();
  assert.deepEqual([problems, ranges.length], [[], 2]);
});

test("a time of day is refused where the timestamps were ahead of the clock", async (t) => {
  const { source, start, settle, write, check } = createWorld(t);
  start();
  await settle();
  const before = await write({ a: "1" });
  const to = await source.now();
  source.timeMs += hourMs;
  await settle();
  source.overtakenClock = to;
  await write({ a: "2" });
  await assert.rejects(check({ to, isTimeOfDay: true }), /ahead of the clock/);
  await check({ to });
  await check({ to: before, isTimeOfDay: true });
});

test("a backup of a state that was undone while the log was stopped is not built on", async (t) => {
  const { source, destination, start, settle, write, check } = createWorld(t);
  const backup = start();
  await settle();
  const to = await write({ a: "1" });
  await backup.stop();
  const undone = createMemoryLogSource();
  undone.timeMs = source.timeMs + 1_000;
  undone.commit({ a: "undone" });
  await backUp(undone, destination);
  source.timeMs += 2_000;
  for (const b of ["first restart", "second restart"]) {
    const resumed = start();
    await write({ b });
    await resumed.stop();
    await check({ to: "latest" });
    await check({ to });
  }
});

test("undone commits in the segments of an earlier process are not restored", async (t) => {
  const { source, destination, start, settle, write, check, ranges } = createWorld(t);
  const backup = start();
  await settle();
  await write({ a: "1" });
  source.lockedAt = await source.now();
  source.commit({ b: "kept" });
  const to = source.commit({ a: null, c: "undone" });
  await until(async () => {
    source.timeMs += 1_000;
    return (await listLogs(destination))?.spans[0]?.log.head.highest === to;
  });
  const files = [...destination.files].filter(([name]) => !name.startsWith("locks/"));
  const crashed = createMemoryDestination(new Map(files));
  source.lockedAt = null;
  await backup.stop();
  source.revert(to);
  for (let round = 0; round < 3; round++) {
    const resumed = start({}, crashed);
    await settle(crashed);
    await resumed.stop();
    await check({ to }, crashed);
    await check({ to: "latest" }, crashed);
  }
  assert.equal((await ranges(crashed)).length, 1);
});

test("a running process drops undone commits, and restarts leave no gap or unused run", async (t) => {
  const { source, destination, start, settle, write, check, verify } = createWorld(t);
  const backup = start();
  await settle();
  await write({ a: "1" });
  // The large value fills a segment.
  for (const a of ["undone", null, "x".repeat(2 << 20)]) {
    source.lockedAt = await source.now();
    const to = source.commit({ a });
    const { rounds } = source;
    await until(() => source.rounds > rounds + 1);
    source.revert(to);
    source.lockedAt = null;
    await settle();
    await check({ to });
  }
  source.revert(await source.now());
  source.commit({ b: "before the stop" });
  assert.equal((await backup.stop()).isFlushed, true);
  await check({ to: "latest" });
  assert.deepEqual([(await verify()).problems, backup.count("backup")], [[], 1]);
  const runs = (await listLogs(destination))?.spans[0]?.log.head.runs ?? assert.fail();
  assert.equal(new Set(runs.map(({ firstSegment }) => firstSegment)).size, runs.length);
});
