import assert from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "./trusted-time.ts";

const hour = 3_600_000;
const day = 24 * hour;
const year = 365 * day;
const start = Date.UTC(2027, 0, 1);

function machine(wallMs = start) {
  let monotonicMs = 0;
  const clock = { now: () => wallMs, monotonic: () => monotonicMs };
  const time = trustedTime(clock);
  return {
    time,
    now: clock.now,
    run(ms: number) {
      wallMs += ms;
      monotonicMs += ms;
      time.history();
    },
    step(ms: number) {
      wallMs += ms;
      time.history();
    },
    switchOff(ms: number) {
      const stored = JSON.stringify(time.history());
      wallMs += ms;
      time.resume(JSON.parse(stored));
    },
  };
}

for (const byMs of [8 * hour, year, -8 * hour, -year, -start]) {
  test(`a clock that is wrong by ${byMs / hour} hours makes nothing older, and ageing resumes`, () => {
    const { time, now, run, step } = machine();
    step(byMs);
    const during = now();
    run(hour);
    assert.ok(time.ageOf(start) <= hour);
    step(-byMs);
    assert.deepEqual(time.history().leaps, []);
    assert.equal(time.ageOf(start), hour);
    assert.ok(time.ageOf(during) <= hour);
    run(7 * day);
    assert.equal(Math.round(time.ageOf(during) / day), 7);
  });
}

test("a leap counts once it has held for a day, or is confirmed", () => {
  const { time, run, step } = machine();
  step(year);
  run(23 * hour);
  assert.equal(time.ageOf(start), 23 * hour);
  run(hour);
  assert.equal(time.ageOf(start), year + day);
  step(year);
  time.confirm();
  assert.equal(time.ageOf(start), 2 * year + day);
});

for (const how of ["step", "switchOff"] as const) {
  test(`a large leap (${how}) ages no earlier time until it is confirmed`, () => {
    const { time, now, run, ...leap } = machine();
    time.requireConfirmation();
    run(hour);
    leap[how](30 * day);
    const after = now();
    run(2 * day);
    leap.switchOff(0);
    assert.deepEqual([time.ageOf(start), time.ageOf(after)], [2 * day + hour, 2 * day]);
    assert.equal(time.earliestNow(), now());
    time.confirm();
    assert.equal(time.ageOf(start), 32 * day + hour);
  });
}

test("a weekend needs no confirmation", () => {
  const { time, run, switchOff } = machine();
  time.requireConfirmation();
  switchOff(3 * day);
  run(day);
  assert.equal(time.ageOf(start), 4 * day);
});

test("a machine that is off each night stays a few days behind at most", () => {
  const { time, run, switchOff } = machine();
  for (let days = 0; days < 100; days += 1) {
    run(8 * hour);
    switchOff(16 * hour);
  }
  assert.equal(time.ageOf(start), 98 * day);
});

test("what was stored during a month with a late clock is not old after the correction", () => {
  const { time, now, run, step } = machine();
  step(-year);
  run(30 * day);
  const during = now();
  step(year);
  run(2 * day);
  assert.equal(time.ageOf(during), 2 * day);
});

test("an unexplained time is not believed, and an impossible deadline is due", () => {
  const { time } = machine();
  assert.deepEqual([0, start - day, start + day].map(time.believe), [null, start - day, null]);
  const due = [-1, day, year].map((ms) => time.isDue(start + ms, day));
  assert.deepEqual(due, [true, false, true]);
});

for (const hours of [10, 100]) {
  test(`a clock that was 8 hours late for ${hours} hours makes nothing older`, () => {
    const { time, now, run, step } = machine();
    step(-8 * hour);
    run(hours * hour);
    const during = now();
    step(8 * hour);
    run(day);
    assert.equal(time.ageOf(during), day);
  });
}

test("what is stored after a leap ages at once", () => {
  const { time, now, run, switchOff } = machine();
  switchOff(16 * hour);
  const after = now();
  run(hour);
  assert.deepEqual([start, after].map(time.ageOf), [hour, hour]);
});

test("a leap that was taken back affects no time that it skipped", () => {
  const { time, now, run, step, switchOff } = machine();
  step(year);
  step(-year);
  run(30 * day);
  assert.equal(time.believe(now() + 8 * hour), null);
  run(335 * day - hour);
  switchOff(2 * hour);
  assert.equal(time.believe(start + day), start + day);
});

test("a machine that runs for minutes at a time still counts the time that it was off", () => {
  const { time, run, switchOff } = machine();
  for (let hours = 0; hours < 100 * 24; hours += 1) {
    run(hour / 4);
    switchOff((3 * hour) / 4);
  }
  const days = time.ageOf(start) / day;
  assert.ok(90 <= days && days <= 97, `the age is ${days} days`);
});

test("many small corrections do not displace a large one", () => {
  const { time, now, run, step } = machine();
  step(-year);
  const during = now();
  step(year);
  for (let days = 0; days < 50; days += 1) {
    run(day);
    step(-hour / 30);
  }
  assert.equal(Math.round(time.ageOf(during) / day), 50);
});
