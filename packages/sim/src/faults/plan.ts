// Plans the faults of one machine before the run starts, so that the plan can be printed and does
// not depend on the run. Each seed has its own mix of faults, and some have none.

import type { Random } from "@sampan/env";

export type Fault =
  /** A power loss: unsynced writes may be lost. */
  | { readonly type: "crash"; readonly downMs: number }
  /** A graceful restart. */
  | { readonly type: "restart"; readonly downMs: number }
  /** The process pauses and then resumes. Only `planHangs` plans this fault. */
  | { readonly type: "hang"; readonly forMs: number }
  /** One write is rejected; the next one succeeds. */
  | { readonly type: "busy" }
  /** The wall clock jumps forward, or back if `byMs` is negative. */
  | { readonly type: "clock-jump"; readonly byMs: number }
  /** For `forMs`, every write and sync takes up to `delayMsMax`. */
  | { readonly type: "slow-disk"; readonly delayMsMax: number; readonly forMs: number }
  /** A write fails. Only a restart recovers from that, and it follows after `forMs`. */
  | {
      readonly type: "write-failure";
      readonly code: "disk-full" | "io";
      readonly forMs: number;
      readonly healedBy: "crash" | "restart";
    };

export type FaultType = Fault["type"];

export interface PlannedFault {
  /** Virtual milliseconds since the start. */
  readonly atMs: number;
  readonly fault: Fault;
}

const faultTypes: readonly FaultType[] = [
  "crash",
  "restart",
  "busy",
  "clock-jump",
  "slow-disk",
  "write-failure",
];
const faultsMax = 8;
/** Longer than any leader's lease. */
const hangMsMax = 6_000;
const hourMs = 3_600_000;
const clockJumpsMs = [100, 5_000, 60_000, hourMs, 24 * hourMs];

export function planFaults(random: Random, durationMs: number): readonly PlannedFault[] {
  // Crashes find the most bugs, so they are always enabled.
  const enabled = faultTypes.filter((type) => type === "crash" || random.int(2) === 0);
  const count = random.int(faultsMax + 1);
  const plan = Array.from({ length: count }, () => {
    const atMs = random.fraction() * durationMs;
    const fault = drawFault(random, enabled[random.int(enabled.length)] ?? "crash");
    return [{ atMs, fault }, ...aftermath(random, atMs)];
  });
  return plan.flat().sort((a, b) => a.atMs - b.atMs);
}

/** Plans pauses, for processes that another one replaces when they stop responding. */
export function planHangs(random: Random, durationMs: number): readonly PlannedFault[] {
  return Array.from({ length: random.int(3) }, () => {
    return { atMs: random.fraction() * durationMs, fault: drawFault(random, "hang") };
  });
}

/** Sometimes adds a crash shortly after a fault, when recovery is most fragile. */
function aftermath(random: Random, atMs: number): PlannedFault[] {
  if (random.int(3) > 0) return [];
  // V8 versions differ in the last bit of a power, and a seed must replay on all of them.
  const delayMs = Math.fround(2 ** (random.fraction() * 10));
  return [{ atMs: atMs + delayMs, fault: drawFault(random, "crash") }];
}

function drawFault(random: Random, type: FaultType): Fault {
  switch (type) {
    case "crash":
    case "restart":
      return { type, downMs: random.int(2_000) };
    case "hang":
      return { type, forMs: random.int(hangMsMax) };
    case "busy":
      return { type };
    case "clock-jump": {
      const byMs = clockJumpsMs[random.int(clockJumpsMs.length)] ?? 0;
      return { type, byMs: random.int(2) === 0 ? byMs : -byMs };
    }
    case "slow-disk":
      return { type, delayMsMax: 20 + random.int(1_000), forMs: 500 + random.int(5_000) };
    case "write-failure":
      return {
        type,
        code: random.int(2) === 0 ? "disk-full" : "io",
        forMs: random.int(3_000),
        healedBy: random.int(2) === 0 ? "crash" : "restart",
      };
  }
}
