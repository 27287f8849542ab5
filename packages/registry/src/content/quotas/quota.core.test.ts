import assert from "node:assert/strict";
import test from "node:test";
import { storageLimitBytesMax } from "../../base/schema/quota.ts";
import { charge, describeExcess, refund, storageLimitProblem, type Usage } from "./quota.core.ts";

const usage = (usedBytes: number, more: Partial<Usage> = {}): Usage => ({
  hardBytes: 1_000,
  usedBytes,
  warned: false,
  refused: false,
  ...more,
});

function checkCharge(used: number, added: number, expected: number | "exceeded"): void {
  test(`${added} bytes on top of ${used} of 1000: ${expected}`, () => {
    const charged = charge(usage(used), added);
    assert.equal(charged.ok ? charged.value.usage.usedBytes : "exceeded", expected);
  });
}

checkCharge(0, 1_000, 1_000);
checkCharge(0, 1_001, "exceeded");
checkCharge(999, 1, 1_000);
checkCharge(1_000, 1, "exceeded");
checkCharge(1_000, 0, 1_000);
// The limit was lowered below the usage.
checkCharge(2_000, 0, 2_000);
checkCharge(2_000, 1, "exceeded");

test("the warning comes once, when the share is crossed, and again after it was left", () => {
  const warns: boolean[] = [];
  let now = usage(0);
  const add = (bytes: number) => {
    const charged = charge(now, bytes);
    assert.ok(charged.ok);
    warns.push(charged.value.warns);
    now = charged.value.usage;
  };
  add(849);
  add(1);
  add(50);
  now = refund(now, 50);
  add(10);
  now = refund(now, 11);
  add(1);
  assert.deepEqual(warns, [false, true, false, false, true]);
});

test("a refusal is told again only when something was freed since", () => {
  const refused = usage(900, { refused: true });
  assert.equal(refund(refused, 0).refused, true);
  assert.equal(refund(refused, 1).refused, false);
});

test("an estimate that was too low does not fall below nothing", () => {
  assert.equal(refund(usage(10), 20).usedBytes, 0);
});

function checkLimit(bytes: number, isSound: boolean): void {
  test(`a limit of ${bytes} bytes is ${isSound ? "sound" : "refused"}`, () => {
    assert.equal(storageLimitProblem(bytes) === null, isSound);
  });
}

checkLimit(-1, true);
checkLimit(1, true);
checkLimit(storageLimitBytesMax, true);
checkLimit(storageLimitBytesMax + 1, false);
checkLimit(0, false);
checkLimit(-2, false);
checkLimit(1.5, false);
checkLimit(Number.NaN, false);

test("who is refused learns what was to be added, what is used, and the limit", () => {
  const text = describeExcess({ addedBytes: 1_024, usedBytes: 2_048, hardBytes: 2_560 });
  assert.match(text, /adding 1\.0 KiB.*usage of 2\.0 KiB.*limit of 2\.5 KiB/);
});
