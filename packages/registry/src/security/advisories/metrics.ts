// The metrics of the advisory feed. They come from the store, so all processes report the same.

import type { Env } from "@sampan/env";
import type { UpdateState } from "./schedule.core.ts";
import type { Contents } from "./tables.store.ts";

export interface FeedMetrics {
  publish(states: ReadonlyMap<string, UpdateState>, contents: ReadonlyMap<string, Contents>): void;
}

export function createFeedMetrics(env: Env): FeedMetrics {
  const labels = ["ecosystem"];
  const age = env.metrics.gauge("sampan_advisory_feed_age_seconds", {
    help: "Time since the last successful update of an ecosystem's advisories.",
    labels,
  });
  const failing = env.metrics.gauge("sampan_advisory_feed_failing", {
    help: "1 if the last update of an ecosystem's advisories failed, and 0 otherwise.",
    labels,
  });
  const advisories = env.metrics.gauge("sampan_advisories", {
    help: "Number of loaded advisories of an ecosystem.",
    labels,
  });
  return {
    publish(states, contents) {
      for (const [ecosystem, { updatedMs, failure }] of states) {
        const stored = contents.get(ecosystem);
        failing.set(failure === null ? 0 : 1, { ecosystem });
        advisories.set(stored?.position ? stored.advisories : 0, { ecosystem });
        if (updatedMs !== null) {
          age.set(Math.max(0, env.clock.now() - updatedMs) / 1000, { ecosystem });
        }
      }
    },
  };
}
