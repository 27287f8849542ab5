// Clocks that run fast or slow: a machine's timers, its monotonic time and its wall clock alike.

import type { Clock, Env, Random } from "@sampan/env";
import type { Faults } from "./faults.ts";

/** What leases are built to bear (kv/replication/groups.ts); a quartz is a thousand times better. */
const driftMax = 0.05;
const machinesPerDrift = 3;

/** Answers what gives each life of the machine its clock. */
export function planDrift(random: Random, faults: Faults, host: string): (env: Env) => Env {
  const rate = 1 + (2 * random.fraction() - 1) * driftMax;
  const isDrawn = random.int(machinesPerDrift) === 0;
  if (!isDrawn || !faults.plan(`clock-drift of ${host}, × ${rate.toFixed(3)}`)) return (env) => env;
  faults.add("clock-drift");
  return (env) => ({ ...env, clock: atRate(env.clock, rate) });
}

function atRate(clock: Clock, rate: number): Clock {
  return {
    now: () => clock.now() + Math.floor(clock.monotonic() * (rate - 1)),
    monotonic: () => clock.monotonic() * rate,
    timer: (ms, fire) => clock.timer(ms / rate, fire),
    sleep: (ms, signal) => clock.sleep(ms / rate, signal),
  };
}
