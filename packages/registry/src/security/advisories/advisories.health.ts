// Finds advisories whose data is old, or that scans need and cannot get.

import type { Clock } from "@sampan/env";
import { type HealthCheck, type Problem, roughDuration, shellWord } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import type { Advisories } from "./advisories.job.ts";
import { readAges } from "./advisories.store.ts";
import { dataTimesOf, graceLeftMs } from "./age.core.ts";
import { listUpdateStates } from "./update-state.store.ts";

interface Deps {
  readonly clock: Clock;
  readonly store: Store;
  readonly advisories: Advisories;
}

const page = "/admin/security/scanning";
const intervalMs = 5 * 60_000;
const failingMsMax = 86_400_000;

const updateCommand = (name: string): string => `\`sampan advisories update ${shellWord(name)}\``;

export const advisoriesAge: HealthCheck<Deps> = {
  name: "advisories-age",
  title: "Advisories are out of date",
  severity: "error",
  description:
    "The advisories' data is older than a quarter of `advisoryMaxAge`. Past all of it, " +
    "this is an error.",
  remedy: "Refresh the feed, and run `sampan advisories update`.",
  intervalMs,
  async run({ clock, store, advisories }) {
    const { maxAgeMs } = advisories;
    const { contents, stale, grace } = await withSnapshot(store, readAges);
    return [...dataTimesOf(contents)].flatMap(([name, dataMs]): Problem | [] => {
      const ageMs = clock.now() - dataMs;
      if (ageMs <= maxAgeMs / 4) return [];
      const graceMs =
        name in stale ? 0 : graceLeftMs(grace, name, { nowMs: clock.now(), maxAgeMs });
      const leftMs = Math.max(maxAgeMs - ageMs, graceMs);
      const isStale = leftMs === 0;
      const whyOff = advisories.whyNotUpdated(name);
      const when = isStale ? "Its" : `In ${roughDuration(leftMs)}, its`;
      const fix = whyOff === null ? "Refresh or repair the feed" : `Turn updates on (${whyOff})`;
      return {
        object: name,
        severity: isStale ? "error" : "warning",
        sinceMs: Math.round(dataMs + maxAgeMs / 4),
        message:
          `The advisory data of ${name} is ${roughDuration(ageMs)} old. ${when} images count as ` +
          "not covered, and policies with strict coverage deny their pulls.",
        remedy:
          `${fix}, and run ${updateCommand(name)}. ` +
          "To accept older data, raise the setting advisoryMaxAge.",
        page,
      };
    });
  },
};

export const advisoriesUpdate: HealthCheck<Deps> = {
  name: "advisories-update",
  title: "Advisory updates fail",
  severity: "warning",
  description:
    "The first load of an ecosystem fails, or its updates fail and none succeeded for a day.",
  remedy: "Fix the cause that `sampan advisories status` shows.",
  intervalMs,
  async run({ clock, store, advisories }) {
    const states = await withSnapshot(store, listUpdateStates);
    return [...states].flatMap(([name, { failure, updatedMs }]): Problem | [] => {
      if (failure === null || advisories.whyNotUpdated(name) !== null) return [];
      // A copy of the feed may leave out an ecosystem on purpose, and reports show that gap.
      if (updatedMs === null ? failure.isMissing : Math.abs(clock.now() - updatedMs) < failingMsMax)
        return [];
      return {
        object: name,
        // The failure's own message has the feed's URL, which may contain a token.
        message: `The ${name} advisories cannot be ${updatedMs === null ? "loaded" : "updated"}.`,
        remedy:
          `Fix the cause that \`sampan advisories status\` shows, and run ${updateCommand(name)}. ` +
          "Without internet access, set advisoryFeed to a copy of the feed or to off.",
        page,
      };
    });
  },
};
