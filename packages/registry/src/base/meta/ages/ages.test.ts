import assert from "node:assert/strict";
import { test } from "node:test";
import { type Env, trustedTime } from "@sampan/env";
import { deleteArtifact } from "../../../content/artifacts/deletion/artifact-removal.store.ts";
import { deleteUntagged } from "../../../content/gc/untagged.ts";
import { addPulls } from "../../../content/pulls/pulls.store.ts";
import { saveTrashSettings } from "../../../content/trash/period/period.store.ts";
import {
  dayMs,
  exists,
  pushAt,
  ruleOf,
  runPolicy,
  setPolicy,
} from "../../../delivery/retention/testing/retention-world.ts";
import { expireTrash } from "../../../projects/undo/expiry.ts";
import { type MetaWorld, repository, testImage, value, withMeta } from "../testing/meta-world.ts";
import { Ages, cutoffMs } from "./ages.ts";
import { compact, covers, sightingsMax } from "./sightings.core.ts";

const hourMs = dayMs / 24;
const app = repository("library/app");
const { signal } = new AbortController();

/** How the registry learns of a step of its clock. An older release kept no history. */
type Mode = "while running" | "across a restart" | "without a history";

function createHost({ env: base, calm: store }: MetaWorld, mode: Mode) {
  let [passedMs, wrongMs] = [1_000 * dayMs, 0];
  const now = () => base.clock.now() + passedMs + wrongMs;
  const boot = (): Env => ({
    ...base,
    clock: { ...base.clock, now, monotonic: () => base.clock.monotonic() + passedMs },
  });
  let env = boot();
  const names: string[] = [];
  const pass = (ms: number) => {
    passedMs += ms;
  };
  const left = async () => {
    const found = await Promise.all(names.map((name) => exists(store, app, testImage(name))));
    return names.filter((_, index) => found[index]).join(" ");
  };
  return {
    pass,
    setWrong(byMs: number) {
      const history = trustedTime(env.clock).history();
      wrongMs = Math.max(byMs, hourMs + wrongMs - now());
      if (mode !== "while running") env = boot();
      if (mode === "across a restart") trustedTime(env.clock).resume(history);
      trustedTime(env.clock).history();
      pass(hourMs / 10);
    },
    async push(name: string, tags = [name]) {
      names.push(name);
      await pushAt(store, testImage(name), { repository: app, tags, nowMs: now() });
      pass(hourMs / 10);
    },
    async pull(name: string) {
      const pulledMs = new Map([[testImage(name).digest, now()]]);
      value(await addPulls(store, [{ repository: app, count: 1, pulledMs }], env.clock));
    },
    async discard(name: string) {
      const { digest } = testImage(name);
      value(await deleteArtifact(store, { repository: app, digest, actor: "ann", nowMs: now() }));
    },
    retain: () => runPolicy(env, { store }).then(left),
    expire: () => expireTrash(env, store, { graceMs: 0, signal }),
    collect() {
      const walk = { sinceMs: cutoffMs(env.clock, 2 * hourMs), actor: "gc", found() {} };
      return deleteUntagged({ env, store, signal }, walk).then(left);
    },
  };
}

const errors = {
  "+8 h": 8 * hourMs,
  "-8 h": -8 * hourMs,
  "+1 y": 365 * dayMs,
  "-1 y": -365 * dayMs,
  "1970": Number.NEGATIVE_INFINITY,
};
const known = Object.keys(errors) as (keyof typeof errors)[];
const cases = [
  ["while running", known],
  ["across a restart", known],
  ["without a history", ["+1 y", "1970"]],
] as const;

for (const [mode, error] of cases.flatMap(([how, all]) =>
  all.map((each) => [how, each] as const),
)) {
  const byMs = errors[error];
  const isNoticed = mode !== "without a history";
  const check = (
    name: string,
    body: (host: ReturnType<typeof createHost>, meta: MetaWorld) => Promise<void>,
  ) =>
    test(`${name}: ${error} ${mode}`, () =>
      withMeta({}, (meta) => body(createHost(meta, mode), meta)));

  check("the recycle bin keeps its period", async (host, { calm }) => {
    value(await saveTrashSettings(calm, { retentionMs: 2 * hourMs }));
    for (const name of ["before", "during", "after"]) await host.push(name);
    await host.discard("before");
    host.setWrong(byMs);
    await host.discard("during");
    if (isNoticed) assert.equal(await host.expire(), 0);
    host.setWrong(0);
    assert.equal(await host.expire(), 0);
    host.pass(3 * hourMs);
    await host.discard("after");
    assert.equal(await host.expire(), 2);
  });

  check("retention keeps the latest pushes", async (host, meta) => {
    await setPolicy(meta, [ruleOf("latestPushedK", 2)]);
    for (const name of ["a", "b"]) await host.push(name);
    host.setWrong(byMs);
    for (const name of ["c", "d"]) await host.push(name);
    host.setWrong(0);
    await host.push("e");
    host.pass(9 * hourMs);
    assert.match(await host.retain(), /d e$/);
    host.pass(hourMs);
    for (const name of ["f", "g"]) await host.push(name);
    assert.equal(await host.retain(), "f g");
  });

  check("retention by days keeps what is in use", async (host, meta) => {
    await setPolicy(meta, [ruleOf("nDaysSinceLastPull", 3), ruleOf("nDaysSinceLastPush", 1)]);
    for (const name of ["idle", "once", "used"]) await host.push(name);
    host.setWrong(byMs);
    for (const name of ["once", "used"]) await host.pull(name);
    if (isNoticed) assert.equal(await host.retain(), "idle once used");
    host.setWrong(0);
    assert.equal(await host.retain(), "idle once used");
    for (const left of ["once used", "used", "used"]) {
      await host.pull("used");
      host.pass(2 * dayMs);
      assert.equal(await host.retain(), left);
    }
  });

  check("untagged manifests keep their grace period", async (host) => {
    await host.push("before", []);
    host.setWrong(byMs);
    await host.push("during", []);
    if (isNoticed) assert.equal(await host.collect(), "before during");
    host.setWrong(0);
    assert.equal(await host.collect(), "before during");
    host.pass(3 * hourMs);
    await host.collect();
    host.pass(3 * hourMs);
    assert.equal(await host.collect(), "");
  });
}

test("merged sightings are bounded, and make no time older", () => {
  const all = Array.from({ length: 1_000 }, (_, n) => ({
    startMs: n * n,
    endMs: n * n,
    atMs: n % 7,
  }));
  const merged = compact(all);
  assert.ok(merged.length <= sightingsMax);
  for (const { startMs, atMs } of all)
    assert.ok((merged.find((each) => covers(each, startMs))?.atMs ?? -1) >= atMs);
});

test("a time after the last saved reading of a clock that was ahead does not displace itself", () => {
  const [nowMs, seenMs] = [Date.UTC(2027, 0), Date.UTC(2028, 0)];
  const clock = { now: () => nowMs, monotonic: () => 0 } as Env["clock"];
  trustedTime(clock).resume({ seenMs, leaps: [], corrections: [] });
  const ages = new Ages(clock);
  const [first, second] = [seenMs + 1_000, seenMs + 59_000];
  assert.ok(ages.earliestMs(first) < ages.earliestMs(second));
  assert.ok(ages.earliestMs(second) <= ages.latestMs(second));
});
