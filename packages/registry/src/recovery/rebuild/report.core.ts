// What a rebuild has added, and what it has left out.

export const omissionReasons = {
  "journal-torn": "torn files of the journal",
  "journal-missing": "missing files of the journal",
  "blob-missing": "manifests with a blob that is missing or has the wrong size",
  "manifest-missing": "manifests and tags whose content is missing or damaged",
  refused: "manifests that the registry refused",
  immutable: "immutable tags that were not moved",
  "changed-later": "tags and manifests that were changed or deleted later",
  "deleted-again": "lost deletions that the rebuild repeats, without a purge",
  "not-deleted": "lost deletions that the rebuild cannot repeat",
  "not-purged": "lost purges that you must repeat",
  routed: "proxy caches and virtual projects that you must create again",
  renamed: "projects that were renamed, because their name is taken or reserved",
  restricted: "projects that were more open than before the loss",
} as const;

export type OmissionReason = keyof typeof omissionReasons;

export interface Counts {
  projects: number;
  repositories: number;
  manifests: number;
  tags: number;
  labels: number;
  /** The labels that were added to manifests. */
  assignments: number;
}

export interface RebuildReport {
  readonly added: Counts;
  /** The manifests whose lost purge was repeated. */
  purged: number;
  readonly omissions: Partial<Record<OmissionReason, { count: number; names: string[] }>>;
}

/** Further names of one reason are only counted. */
const namesMax = 1_000;

export function emptyReport(): RebuildReport {
  const added = { projects: 0, repositories: 0, manifests: 0, tags: 0, labels: 0, assignments: 0 };
  return { added, purged: 0, omissions: {} };
}

export function omit({ omissions }: RebuildReport, reason: OmissionReason, name: string): void {
  omissions[reason] ??= { count: 0, names: [] };
  if (omissions[reason].count++ < namesMax) omissions[reason].names.push(name);
}

/** What one transaction did. It counts only once that has committed. */
export interface Outcome {
  readonly added: (keyof Counts)[];
  readonly omitted: [OmissionReason, string][];
}

export function addOutcome(report: RebuildReport, { added, omitted }: Outcome): void {
  for (const kind of added) report.added[kind] += 1;
  for (const [reason, name] of omitted) omit(report, reason, name);
}

/** Returns true if content that should exist is missing. */
export function hasLosses({ omissions }: RebuildReport): boolean {
  const losses = [
    "journal-torn",
    "journal-missing",
    "blob-missing",
    "manifest-missing",
    "refused",
  ] as const;
  return losses.some((reason) => reason in omissions);
}
