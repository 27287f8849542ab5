// Searches the findings of all scanned images. It walks the scan records, and tests the findings of each
// image that its conditions do not rule out.

import { severities } from "@sampan/scanner/model";
import {
  findProject,
  findProjectById,
  type Project,
  type ProjectName,
  projectOf,
  withSnapshot,
} from "../../base/index.ts";
import type { ManifestOf } from "../../content/index.ts";
import type { CurrentImage } from "./excerpt-cache.ts";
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
  let project = null as Project | null;
  for await (const page of scannedPages(source, scope)) {
    const candidates: { image: CurrentImage; projectId: number }[] = [];
    for (const image of page) {
      const { counts } = image.scan.result.summary;
      if (!wanted.some((severity) => (counts[severity] ?? 0) > 0)) continue;
      const name = projectOf(image.repository);
      if (name !== null && project?.name !== name) {
        project = await withSnapshot(store, (reader) => findProject(reader, name));
      }
      if (project === null || !search.hasImage(image, project.id)) continue;
      candidates.push({ image, projectId: project.id });
    }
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
