// What a rebuild has added, and what it has left out.

export const omissionReasons = {
  "journal-torn": "torn files of the journal",
  "journal-missing": "missing files of the journal",
  "blob-missing": "manifests with a blob that is missing or has the wrong size",
  "manifest-missing": "manifests and tags whose content is missing or damaged",
  refused: "manifests that the registry refused",
  immutable: "immutable tags that were not moved",
  "changed-later": "tags and manifests that were changed or deleted later",
  "not-deleted": "deleted tags and manifests that the metadata still has",
  routed: "proxy caches and virtual projects that you must create again",
  renamed: "projects that were renamed, because another project has their name",
  restricted: "projects that were more open than before the loss",
} as const;

export type OmissionReason = keyof typeof omissionReasons;

export interface Counts {
  projects: number;
  repositories: number;
  manifests: number;
  tags: number;
}

export interface RebuildReport {
  readonly added: Counts;
  readonly omissions: Partial<Record<OmissionReason, { count: number; names: string[] }>>;
}

/** Further names of one reason are only counted. */
const namesMax = 1_000;

export function emptyReport(): RebuildReport {
  return { added: { projects: 0, repositories: 0, manifests: 0, tags: 0 }, omissions: {} };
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
