// Sums up the state of one part from its findings and its own status.

import type { ApiHealthFinding, HistoryPart } from "@sampan/registry/schema";

/** What a part's own status shows. `silent` means that it could not be read. */
export type PartState = "ok" | "warning" | "error" | "absent" | "silent";

export interface Condition<State> {
  readonly state: State | "warning" | "error";
  /** The part's findings that are not muted, errors first. */
  readonly findings: readonly ApiHealthFinding[];
}

export function partOfCheck(check: string): HistoryPart {
  if (check.startsWith("swarm-")) return "swarm";
  return /^(kv|store|database)-/.test(check) ? "store" : "registry";
}

export function conditionOf<State extends PartState>(
  part: HistoryPart,
  own: State,
  all: readonly ApiHealthFinding[],
): Condition<State> {
  const open = all.filter(({ check, mute }) => mute === undefined && partOfCheck(check) === part);
  const errors = open.filter(({ severity }) => severity === "error");
  const findings = [...errors, ...open.filter(({ severity }) => severity !== "error")];
  if (own === "absent" || own === "silent" || own === "error") return { state: own, findings };
  return { state: findings[0]?.severity ?? own, findings };
}
