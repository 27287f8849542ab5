// The PURGE_AUDIT_LOG job: deletes events of the given types after the retention period.

import type { Store } from "@sampan/kv/txn";
import {
  eventTypeOf,
  findForwarded,
  isReadOnly,
  type JobKind,
  type LogEvent,
  oldSpans,
  parseEventTypes,
  purgeAuditLog,
  purgeEventsBefore,
  withSnapshot,
} from "../../base/index.ts";

const hourMs = 3_600_000;

export function createPurgeAuditLog({ store }: { readonly store: Store }): JobKind {
  return {
    name: purgeAuditLog,
    effects: (parameters) => (parameters["dry_run"] === true ? "none" : ["deletes-by-rule"]),
    runsMax: 1,
    triesMax: 3,
    kept: 50,
    async run({ env, log, report }, parameters, signal) {
      const hours = Number(parameters["audit_retention_hour"] ?? 0);
      const names = parseEventTypes(parameters["include_event_types"]);
      const dryRun = parameters["dry_run"] === true;
      log.info(`purging entries older than ${hours} hours, of types: ${[...names].join(", ")}`);
      // As in Harbor, purge nothing, so that a missing parameter cannot empty the log.
      if (!(hours > 0) || names.size === 0) {
        log.info("nothing to purge: no retention period or no event type is set");
        return;
      }
      if (!dryRun && (await isReadOnly(store))) {
        log.warn("the registry is in read-only mode; no entries are purged");
        return;
      }
      const lastRead = (await withSnapshot(store, findForwarded)) ?? Number.POSITIVE_INFINITY;
      const age = { after: 0, keptMs: hours * hourMs, lastRead };
      const isMeant = (event: LogEvent) => isNamed(names, eventTypeOf(event));
      let purged = 0;
      for await (const span of oldSpans(env, store, age, signal)) {
        purged += (await purgeEventsBefore(env, store, { span, isMeant, dryRun }, signal)).purged;
      }
      log.info(`${dryRun ? "would purge" : "purged"} ${purged} events`);
      report({ purged_events: purged });
    },
  };
}

/** Selects all event types that are not in `ownNames`. */
const otherEvents = "other";
const ownNames = ["create_artifact", "delete_artifact", "pull_artifact"];

function isNamed(names: ReadonlySet<string>, name: string): boolean {
  return names.has(name) || (names.has(otherEvents) && !ownNames.includes(name));
}
