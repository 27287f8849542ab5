// Checks that events reach the log and its consumers.

import { bindChecks, type HealthCheck } from "@sampan/env/health";
import { type CheckDeps, createStallWatch, type FindStalls } from "../meta/health.ts";
import type { LoopFinding } from "../meta/loop.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { type EventConsumersDeps, readCursors } from "./consumer.ts";
import { handledUpTo } from "./cursors.ts";
import { readHead } from "./log.ts";

type EventDeps = CheckDeps & Pick<EventConsumersDeps, "consumers">;
type Deps = EventDeps & { readonly findStalls: FindStalls };

const logged = "an event consumer failed";
const restart = "restart the registry, and report it with `sampan doctor --bundle FILE`";

export const eventLogStuck: LoopFinding = {
  name: "event-log-stuck",
  title: "The event log is stuck",
  severity: "error",
  description: "For 5 minutes, events could not be moved to the event log.",
  remedy: "Fix the cause in the registry's log, or restart the registry.",
  problem: {
    object: "event log",
    message: "New events do not reach the audit log, webhooks or event-based policies.",
    remedy: `Fix the cause in the registry's log. If there is none, ${restart}.`,
  },
};

export const eventConsumerStuck: HealthCheck<Deps> = {
  name: "event-consumer-stuck",
  title: "Event processing is stuck",
  severity: "error",
  description: "A feature that follows the event log has not advanced in it for 5 minutes.",
  remedy: "Fix the cause in the registry's log, or restart the registry.",
  isLocal: true,
  async run({ store, consumers, findStalls }) {
    const [head, cursors] = await withSnapshot(store, (reader) =>
      Promise.all([readHead(reader), readCursors(reader, consumers)]),
    );
    const behind = new Map<string, number>();
    const waiting = new Map<string, string>();
    for (const { consumer, stored } of cursors) {
      if (stored === null || handledUpTo(stored) >= head.seq) continue;
      behind.set(consumer.name, handledUpTo(stored));
      const projects = stored.waiting?.map(({ project }) => project).join(", ");
      if (projects !== undefined) waiting.set(consumer.name, projects);
    }
    return findStalls(behind).map((stall) =>
      waiting.has(stall.object)
        ? {
            ...stall,
            message: `The events of these projects wait for a damaged record: ${waiting.get(stall.object)}.`,
            remedy: "Run `sampan store check`, and repair the records that it names.",
          }
        : {
            ...stall,
            message: `The consumer has not handled the events after number ${behind.get(stall.object)}.`,
            remedy: `Fix the cause that is logged as "${logged}". If there is none, ${restart}.`,
          },
    );
  },
};

export function createEventChecks(deps: EventDeps): HealthCheck[] {
  return bindChecks({ ...deps, findStalls: createStallWatch(deps.env) }, [eventConsumerStuck]);
}
