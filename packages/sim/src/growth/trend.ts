// Judges whether stored bytes level off, and prints them by year.

import type { Census } from "@sampan/registry/growth/testing";

type Years = readonly (readonly Census[])[];

/** Numbers gain digits, and sweeps do not keep step with the years. */
const slack = { share: 0.1, records: 2 };

/** These have at most one record for each audit entry that is meant to stay. */
const auditKinds = ["audit entries", "eventGaps", "projectStarts"];

/** These gain a record with each start or crash, so only their limits are checked. */
const processKinds = ["commitCounters", "pullCounters", "files epochs"];

type Limits = readonly (readonly [kinds: RegExp, records: number])[];

/** In a run of this many rounds, the histories fill up in the first half. */
export const roundsToLevel = 30;

/** These may grow in a shorter run, up to this many records under this workload. */
const historyLimits: Limits = [
  // 1,000 deliveries for each webhook
  [/^(queuePositions|webhookDeliveries|webhookMessages)$/, 1_100],
  // 50 executions for each policy, and their tasks
  [/^(policyExecutions|replicationExecutions)$/, 70],
  [/^(replicationTasks|replicationLogs)$/, 125],
  // 10 to 50 executions for each job
  [/^(jobExecutions|vendorExecutions|jobTasks|jobLogs)$/, 120],
  [/^(retentionTasks|retentionLogs)$/, 60],
  [/^pullCounters$/, 9],
];

/** These start at their limits, so even a short run exceeds them unless records are deleted. */
const reachedLimits: Limits = [
  // One bucket of tombstones
  [/^tombstones$/, 64],
  [/^commitCounters$/, 64],
  [/^files epochs$/, 18],
  [/^sessionRecords$/, 1],
];

function kindsIn(years: Years): string[] {
  return [...new Set(years.flat().flatMap((census) => [...census.keys()]))].sort();
}

function peak(rounds: readonly Census[], kind: string, unit: "bytes" | "records"): number {
  return Math.max(0, ...rounds.map((census) => census.get(kind)?.[unit] ?? 0));
}

/** Compares the last year with the first half of the years, in which every period of retention ends. */
export function findGrowth(years: Years): string[] {
  const early = years.slice(0, Math.ceil(years.length / 2)).flat();
  const late = years.at(-1) ?? [];
  const isShort = years.flat().length < roundsToLevel;
  const entries = peak(late, "audit entries", "records");
  return kindsIn(years).flatMap((kind) => {
    const records = peak(late, kind, "records");
    const limitIn = (limits: Limits) => limits.find(([kinds]) => kinds.test(kind))?.[1];
    const isAudit = auditKinds.includes(kind);
    const limit = isAudit ? entries : limitIn([...historyLimits, ...reachedLimits]);
    if (limit !== undefined && records > limit) return `${kind} has over ${limit} records`;
    if (isAudit || processKinds.includes(kind)) return [];
    if (isShort && limitIn(historyLimits) !== undefined) return [];
    const [before, after] = [peak(early, kind, "bytes"), peak(late, kind, "bytes")];
    const spare = Math.min((slack.records * after) / Math.max(records, 1), 1_000);
    return after > before * (1 + slack.share) + spare
      ? `${kind} grew from ${before} to ${after} bytes`
      : [];
  });
}

export function renderTrend(years: Years): string {
  const line = (name: string, cells: readonly (number | string)[]) =>
    name.padEnd(28) + cells.map((cell) => String(cell).padStart(10)).join("");
  const rows = kindsIn(years).map((kind) =>
    line(kind, [
      ...years.map((year) => peak(year, kind, "bytes")),
      peak(years.flat(), kind, "records"),
    ]),
  );
  return [line("peak bytes", [...years.map((_, at) => `year ${at + 1}`), "records"]), ...rows].join(
    "\n",
  );
}
