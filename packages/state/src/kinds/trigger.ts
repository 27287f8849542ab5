// When a replication or preheat policy runs.

import type { PreheatPolicy } from "../document/document.ts";
import { apiCron } from "../document/scalars.ts";

type Trigger = Pick<PreheatPolicy, "on_push" | "schedule">;

export function encodeTrigger({ on_push, schedule }: Trigger) {
  const type = on_push ? "event_based" : schedule ? "scheduled" : "manual";
  return { type, cron: apiCron(schedule) } as const;
}

export function decodeTrigger(type: string | undefined, cron: string | undefined): Trigger {
  return { on_push: type === "event_based", schedule: (type === "scheduled" && cron) || undefined };
}

export function triggerProblem({ on_push, schedule }: Trigger): string | null {
  return on_push && schedule ? "cannot have both on_push and schedule" : null;
}
