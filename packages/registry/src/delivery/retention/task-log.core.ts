// The table in a task's log, with one row for each artifact or tag.

import type { Item } from "./evaluation.core.ts";

/** The first four are Harbor's. Everything but `DEL` stays. */
export type Verdict =
  | "RETAIN"
  | "DEL"
  | "IMMUTABLE"
  | "ERR"
  /** An index that stays lists it. */
  | "REFERENCED"
  /** It is untagged and new, so its index or tag may be about to arrive. */
  | "RECENT"
  /** It was recently restored. */
  | "RESTORED"
  /** A node runs it, here or from a replica. */
  | "RUNNING"
  /** Its last container has recently stopped. */
  | "STOPPED"
  /** Its last pull may have been lost, or the nodes have yet to report. */
  | "UNCERTAIN"
  /** It was pushed, tagged, labelled or pulled during the run. */
  | "CHANGED";

/** The end of the last line of a log that may lack deletions. */
export const omittedOthers = "are not retained by a rule.";

const rowTagsMax = 10;
const taskRowsMax = 10_000;

/** The rows that an execution's logs may still take. */
export interface RowBudget {
  retained: number;
  others: number;
}

export const newRowBudget = (): RowBudget => ({ retained: 10_000, others: 100_000 });

export class TaskLog {
  readonly #budget: RowBudget;
  readonly #retained: string[] = [];
  readonly #others: string[] = [];
  readonly #omitted = { retained: 0, others: 0 };

  constructor(budget: RowBudget) {
    this.#budget = budget;
  }

  add({ candidate, tags, pushedMs, reason = "no rule selects it" }: Item, verdict: Verdict): void {
    const kind = verdict === "RETAIN" ? "retained" : "others";
    const rows = verdict === "RETAIN" ? this.#retained : this.#others;
    if (this.#budget[kind] === 0 || rows.length === taskRowsMax) {
      this.#omitted[kind] += 1;
      return;
    }
    this.#budget[kind] -= 1;
    const more = tags.length > rowTagsMax ? ` and ${tags.length - rowTagsMax} more` : "";
    const names = tags.slice(0, rowTagsMax).join(",") + more;
    const times = [pushedMs, candidate.pulledMs, candidate.createdMs].map(timeOf);
    rows.push(rowOf([candidate.digest, names, ...times, reason, verdict]));
  }

  /** The rows of what no rule retains come first. */
  lines(): string[] {
    const head = [
      "Digest",
      "Tag",
      "PushedTime",
      "PulledTime",
      "CreatedTime",
      "Reason",
      "Retention",
    ];
    const { retained, others } = this.#omitted;
    const ofOthers = others === 0 ? "" : ` ${others} of them ${omittedOthers}`;
    const count = retained + others;
    const omitted = count === 0 ? [] : [`${count} more rows are not shown.${ofOthers}`];
    const rule = rowOf(widths.map((width) => "-".repeat(width)));
    return [rowOf(head), rule, ...this.#others, ...this.#retained, ...omitted];
  }
}

const widths = [71, 20, 20, 20, 20, 46, 10];

function rowOf(cells: readonly string[]): string {
  return `| ${cells.map((cell, index) => cell.padEnd(widths[index] ?? 0)).join(" | ")} |`;
}

function timeOf(ms: number): string {
  return ms === 0 ? "" : `${new Date(ms).toISOString().slice(0, 19)}Z`;
}
