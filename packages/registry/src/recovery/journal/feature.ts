// The journal: files beside the blobs, from which images can be rebuilt without the metadata store.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../access/index.ts";
import { createStallWatch } from "../../base/index.ts";
import type { JournalDeps } from "./branch.ts";
import { journalBehind } from "./journal.health.ts";
import { JournalWriter } from "./writer.job.ts";

export function createJournalFeature(
  env: Env,
  deps: Omit<JournalDeps, "env">,
  options: { readonly instance: string },
): Feature {
  const writer = new JournalWriter(env, deps, options);
  const checkDeps = {
    store: deps.store,
    findStalls: createStallWatch(env),
    goal: { seq: 0 },
    failure: () => writer.failure(),
  };
  return {
    routes: [],
    loops: [writer.loop],
    healthChecks: bindChecks(checkDeps, [journalBehind]),
    close: () => writer.close(),
  };
}
