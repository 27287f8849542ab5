import assert from "node:assert/strict";
import test from "node:test";
import type { Clock } from "../env.ts";
import { createSimulatedWorld } from "../simulated/index.ts";
import { trustedTime } from "../time/trusted-time.ts";
import type { Finding, HealthCheck } from "./check.ts";
import { clockLeap } from "./clock.health.ts";
import { findingsPerCheckMax } from "./findings.ts";
import { checkTimeoutMs, createHealthMonitor, runChecks } from "./monitor.ts";
import { roughDuration, shellWord } from "./text.ts";

const problem = (object: string) => ({ object, message: "Broken.", remedy: "Fix it." });
const names = (findings: Finding[]) => findings.map(({ check, object }) => `${check} ${object}`);

function checkOf(name: string, run: HealthCheck["run"], more = {}): HealthCheck {
  return { name, severity: "error", description: "", remedy: "", run, ...more };
}

function simulate(name: string, body: (clock: Clock) => Promise<void>) {
  test(name, () => {
    const world = createSimulatedWorld(1);
    return world.drive(body(world.env.clock));
  });
}

simulate("a check that hangs or throws is a finding, and delays no other", async (clock) => {
  let hangs = 0;
  const monitor = createHealthMonitor(clock, [
    checkOf("hangs", () => new Promise(() => void hangs++)),
    checkOf("throws", () => assert.fail("a bug")),
    checkOf("disk", () => [problem("a")]),
  ]);
  const startMs = clock.monotonic();
  const refreshed = monitor.refresh("all");
  await clock.sleep(1);
  assert.deepEqual(names(monitor.findings()), ["disk a", "check-failed throws"]);
  await refreshed;
  await monitor.refresh("all");
  assert.equal(clock.monotonic() - startMs, checkTimeoutMs);
  assert.equal(names(monitor.findings())[1], "check-failed hangs");
  assert.equal(hangs, 1);
  await clock.sleep(300_000);
  await monitor.refresh("due");
  assert.equal(hangs, 2);
});

simulate("a costly check does not run early", async (clock) => {
  const monitor = createHealthMonitor(clock, [
    checkOf("slow", () => clock.sleep(1_000).then(() => [])),
  ]);
  const ageAfter = async (ms: number) => {
    await clock.sleep(ms);
    monitor.expire("slow");
    await monitor.refresh("due");
    return monitor.ageMsOf("slow");
  };
  assert.deepEqual(
    [await ageAfter(0), await ageAfter(40_000), await ageAfter(10_000)],
    [1_000, 41_000, 1_000],
  );
});

simulate("a check can have its own timeout", async (clock) => {
  const slow = () => clock.sleep(20_000).then(() => [problem("a")]);
  const findings = await runChecks(clock, [
    checkOf("patient", slow, { timeoutMs: 30_000 }),
    checkOf("hasty", slow, { timeoutMs: 10_000 }),
  ]);
  assert.deepEqual(names(findings), ["patient a", "check-failed hasty"]);
});

simulate("a finding keeps its start, outlasts a failed run, and clears", async (clock) => {
  let run = () => [problem("a")];
  const monitor = createHealthMonitor(clock, [checkOf("disk", () => run(), { forMs: 60_000 })]);
  const next = async () => {
    await monitor.refresh("due");
    await clock.sleep(60_000);
    return names(monitor.findings());
  };
  const startMs = clock.now();
  assert.deepEqual(await next(), []);
  assert.deepEqual(await next(), ["disk a"]);
  assert.equal(monitor.findings()[0]?.sinceMs, startMs);
  run = () => assert.fail("no response");
  assert.deepEqual(await next(), ["disk a", "check-failed disk"]);
  run = () => [];
  assert.deepEqual(await next(), []);
});

simulate("an unreachable dependency replaces the failures that it causes", async (clock) => {
  const findings = await runChecks(clock, [
    checkOf("database", () => [problem("db")], { explainsFailures: true }),
    checkOf("jobs", () => assert.fail("connection refused")),
  ]);
  assert.deepEqual(names(findings), ["database db"]);
});

simulate("findings are limited, errors first, and have no control characters", async (clock) => {
  const warning = (n: number) => ({ ...problem(`${n}`), severity: "warning" as const });
  const problems = [...Array.from({ length: 99 }, (_, n) => warning(n)), problem("z\u001b[2J\n")];
  const findings = await runChecks(clock, [checkOf("nodes", () => problems)]);
  assert.equal(findings.length, findingsPerCheckMax + 1);
  assert.equal(findings[0]?.object, "z [2J");
  assert.ok(findings.some(({ message }) => message.includes("100 findings")));
});

test("durations are rounded down, and names stay one word in a shell", () => {
  const durations = [-5, 1_000, 129_600_000, 300_000_000].map(roughDuration);
  assert.deepEqual(durations, ["0 seconds", "1 second", "36 hours", "3 days"]);
  const words = ["team/app:1", "robot$ci", "it's"].map(shellWord);
  assert.deepEqual(words, ["team/app:1", "'robot$ci'", "'it'\\''s'"]);
});

simulate("a finding's start follows the correction of a clock that was not set", async (base) => {
  let originMs = 0;
  const clock = { ...base, now: () => originMs + base.monotonic() };
  const monitor = createHealthMonitor(clock, [
    checkOf("disk", () => [problem("a"), { ...problem("b"), sinceMs: 5 }]),
    checkOf("throws", () => assert.fail("a bug")),
  ]);
  await monitor.refresh("all");
  originMs = Date.UTC(2027, 0, 1);
  const startMs = clock.now();
  await clock.sleep(600_000);
  await monitor.refresh("all");
  assert.deepEqual(
    monitor.findings().map(({ sinceMs }) => sinceMs),
    [startMs, startMs, startMs],
  );
});

for (const isAtStart of [true, false]) {
  const when = isAtStart ? "between runs" : "while running";
  simulate(
    `correcting an always late clock ${when} delays ageing, with a finding`,
    async (base) => {
      const hourMs = 3_600_000;
      let originMs = Date.UTC(2026, 0, 1);
      const clock = { ...base, now: () => originMs + base.monotonic() };
      const time = trustedTime(clock);
      const stored = time.history();
      const state = async () => [
        Math.round(time.ageOf(stored.seenMs) / hourMs),
        names(
          await runChecks(clock, [
            checkOf("leap", (_, signal) => clockLeap.run({ clock }, signal)),
          ]),
        ),
      ];
      originMs = Date.UTC(2027, 0, 1);
      if (isAtStart) time.resume(stored);
      assert.deepEqual(await state(), [0, ["leap clock"]]);
      await clock.sleep(23 * hourMs);
      assert.deepEqual(await state(), [23, ["leap clock"]]);
      await clock.sleep(hourMs);
      assert.deepEqual(await state(), [366 * 24, []]);
    },
  );
}
