// Checks that a rebuild would bring back today's images.

import type { HealthCheck } from "@sampan/env/health";
import { type CheckDeps, type FindStalls, withoutSecrets, withSnapshot } from "../../base/index.ts";
import { readProgress } from "./state.store.ts";

interface Deps extends Pick<CheckDeps, "store"> {
  readonly findStalls: FindStalls;
  /** The end of the event log at an earlier check. It moves once the journal has reached it. */
  readonly goal: { seq: number };
  failure(): string | null;
}

const remedy =
  "Make the blob store writable, with free space and no foreign claim (`sampan doctor`).";

export const journalBehind: HealthCheck<Deps> = {
  name: "journal-behind",
  title: "The journal of the blob store is behind",
  severity: "warning",
  description: "The journal beside the blobs has lacked a change for 5 minutes.",
  remedy,
  isLocal: true,
  async run({ store, findStalls, goal, failure }) {
    const { cursor, head, hasChanges, needsUpkeep } = await withSnapshot(store, readProgress);
    const error = failure();
    if ((cursor ?? 0) >= goal.seq || head < goal.seq) goal.seq = head;
    const waiting = new Map<string, number>();
    if (hasChanges && (cursor !== null || error !== null)) waiting.set("changes", goal.seq);
    if (needsUpkeep && error !== null) waiting.set("upkeep", 0);
    const cause = error === null ? "" : `: ${withoutSecrets(error)}`;
    const message = `The journal is behind, so a rebuild could miss images${cause}.`;
    const [stall] = findStalls(waiting);
    return stall === undefined ? [] : [{ ...stall, object: "journal", message, remedy }];
  },
};
