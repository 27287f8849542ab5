import { deepEqual, equal, ok } from "node:assert/strict";
import test from "node:test";
import { stepOf } from "./codes.ts";
import { judge, missingStep, type SecondFactor } from "./second-factor.core.ts";

const fresh: SecondFactor = {
  id: "a",
  sealed: "",
  recoveryHashes: [],
  usedSteps: [],
  failures: 0,
  failedMs: 0,
};
const yearMs = 365 * 86_400_000;

test("the code of RFC 6238's example is valid for one step before and after its own", async () => {
  const at = (seconds: number, code = "081804") =>
    stepOf("GEZDGNBVGY3TQOJQ".repeat(2), code, (1_111_111_109 + seconds) * 1000);
  const step = 0x23523ec;
  deepEqual(await Promise.all([-60, -30, 0, 30, 60].map((seconds) => at(seconds))), [
    null,
    step,
    step,
    step,
    null,
  ]);
  equal(await at(0, " ０８１ 804\n"), step);
  for (const code of ["", "81804", "08180é", "0818040"]) equal(await at(0, code), null);
});

test("a client that guesses as fast as it may gets fewer than 400 guesses in a year", () => {
  let factor = fresh;
  for (let nowMs = 0; nowMs < yearMs;) {
    const verdict = judge(factor, { step: null, recoveryHash: "" }, nowMs);
    if (verdict.type === "locked") nowMs += verdict.waitMs;
    else factor = verdict.factor;
    ok(factor.failures < 400);
  }
});

test("codes and failures from a time when the clock was ahead do not block a login", () => {
  const factor = { ...fresh, usedSteps: [1_000_000], failures: 2_000, failedMs: yearMs };
  equal(judge(factor, { step: 1, recoveryHash: "" }, 30_000).type, "accepted");
});

test("the requirement does not apply to the users of a login provider", () => {
  equal(missingStep({ admin: true, external: {} }, "all"), null);
});
