// Searches the findings of all scanned images. It walks the scan records, and tests the findings of each
// image that its conditions do not rule out.

import { severities } from "@sampan/scanner/model";
import {
  findProjectById,
  type ProjectName,
  projectOf,
  projectRecords,
  withSnapshot,
} from "../../base/index.ts";
import type { ManifestOf } from "../../content/index.ts";
import { type Findings, findingFilter, type HubFinding } from "./excerpts.ts";
import { tagsOfImage } from "./image-names.store.ts";
import { findingsOf, type ScanSource, scannedPages } from "./scanned-images.ts";

export interface Match {
  readonly image: ManifestOf;
  readonly projectId: number;
  readonly finding: HubFinding;
}

export interface ImageMatches extends Omit<Match, "finding"> {
  readonly findings: Findings;
}

export interface Search {
  /** The only project that can match, if the conditions name one. */
  readonly project: ProjectName | number | null;
  hasImage(image: ManifestOf, projectId: number): boolean;
  /** Null if the search has no condition on tags. */
  readonly hasTags: ((tags: readonly string[]) => boolean) | null;
  hasSeverity(severity: string): boolean;
  /** Null if the search has no condition on findings, other than their severity. */
  readonly hasFinding: ((finding: HubFinding) => boolean) | null;
}

/** Yields the images that have matches. */
export async function* searchFindings(
  source: ScanSource,
  search: Search,
  signal: AbortSignal,
): AsyncGenerator<ImageMatches> {
  const { store } = source;
  const { hasFinding, hasTags } = search;
  let scope = search.project;
  if (typeof scope === "number") {
    const id = scope;
    const found = await withSnapshot(store, (reader) => findProjectById(reader, id));
    if (found === null) return;
    scope = found.name;
  }
  const wanted = severities.filter(search.hasSeverity);
  const select =
    hasFinding === null && wanted.length === severities.length
      ? (all: Findings) => all
      : findingFilter((it) => wanted.includes(it.severity) && (hasFinding?.(it) ?? true));
  for await (const page of scannedPages(source, scope)) {
    const affected = page.filter(({ scan }) =>
      wanted.some((severity) => (scan.result.summary.counts[severity] ?? 0) > 0),
    );
    const projectIds = await readProjectIds(source, affected);
    const candidates = affected.flatMap((image) => {
      const projectId = projectIds.get(projectOf(image.repository));
      return projectId !== undefined && search.hasImage(image, projectId)
        ? { image, projectId }
        : [];
    });
    const isTagged =
      hasTags &&
      (await withSnapshot(store, (reader) =>
        Promise.all(candidates.map(({ image }) => tagsOfImage(reader, image).then(hasTags))),
      ));
    signal.throwIfAborted();
    for (const [index, { image, projectId }] of candidates.entries()) {
      if (isTagged?.[index] === false) continue;
      signal.throwIfAborted();
      const findings = select(await findingsOf(source, image));
      if (findings.length > 0) yield { image, projectId, findings };
    }
  }
}

async function readProjectIds(
  { store }: ScanSource,
  images: readonly ManifestOf[],
): Promise<ReadonlyMap<ProjectName | null, number | undefined>> {
  const names = [...new Set(images.flatMap(({ repository }) => projectOf(repository) ?? []))];
  if (names.length === 0) return new Map();
  const projects = await withSnapshot(store, (reader) => projectRecords.getMany(reader, names));
  return new Map(names.map((name, at) => [name, projects[at]?.id]));
}
