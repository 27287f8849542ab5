// Clock drift: a machine's timers, monotonic clock and wall clock all run fast or slow.

import type { Clock, Env, Random } from "@sampan/env";
import type { Faults } from "./faults.ts";

/**
 * The drift that leases must tolerate (kv/multiraft/groups.ts), about 1,000 times a real clock's.
 */
const driftMax = 0.05;
const machinesPerDrift = 3;

/** Returns a function that gives each of the machine's processes the drifting clock. */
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
