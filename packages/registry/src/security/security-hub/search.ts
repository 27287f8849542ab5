// Searches the findings of all scanned images. Findings are derived and have no index, so a search
// walks the scan records and reads the report of each image that its conditions do not rule out.

import { severities } from "@sampan/scanner/model";
import {
  findProject,
  findProjectById,
  type Project,
  type ProjectName,
  projectOf,
  withSnapshot,
} from "../../base/index.ts";
import type { ManifestOf, ReportedFinding } from "../../content/index.ts";
import { tagsOfImage } from "./image-names.store.ts";
import { findingsOf, type ScanSource, scannedImages } from "./scanned-images.ts";

export interface Match {
  readonly image: ManifestOf;
  readonly projectId: number;
  readonly finding: ReportedFinding;
}

export interface Search {
  /** The only project that can match, if the conditions name one. */
  readonly project: ProjectName | number | null;
  hasImage(image: ManifestOf, projectId: number): boolean;
  /** Null if the search has no condition on tags. */
  readonly hasTags: ((tags: readonly string[]) => boolean) | null;
  hasSeverity(severity: string): boolean;
  hasFinding(finding: ReportedFinding): boolean;
}

/** Yields the matches of each image. */
export async function* searchFindings(
  source: ScanSource,
  search: Search,
  signal: AbortSignal,
): AsyncGenerator<readonly Match[]> {
  const { store } = source;
  let scope = search.project;
  if (typeof scope === "number") {
    const id = scope;
    const found = await withSnapshot(store, (reader) => findProjectById(reader, id));
    if (found === null) return;
    scope = found.name;
  }
  const wanted = severities.filter(search.hasSeverity);
  let project = null as Project | null;
  for await (const { repository, digest, scan } of scannedImages(source, scope)) {
    signal.throwIfAborted();
    if (!wanted.some((severity) => (scan.result.summary.counts[severity] ?? 0) > 0)) continue;
    const name = projectOf(repository);
    if (name !== null && project?.name !== name) {
      project = await withSnapshot(store, (reader) => findProject(reader, name));
    }
    const image = { repository, digest };
    if (project === null || !search.hasImage(image, project.id)) continue;
    if (search.hasTags !== null) {
      const tags = await withSnapshot(store, (reader) => tagsOfImage(reader, image));
      if (!search.hasTags(tags)) continue;
    }
    const projectId = project.id;
    const findings = await findingsOf(source, image);
    yield findings
      .filter((finding) => wanted.includes(finding.severity) && search.hasFinding(finding))
      .map((finding) => ({ image, projectId, finding }));
  }
}
