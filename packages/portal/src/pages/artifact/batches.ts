// Turns the selected rows of a repository's lists into the artifacts or the tags to act on.

import type { ApiArtifact } from "@sampan/registry/schema";
import type { Batch } from "../../components/selection.ts";

export interface TagRow {
  readonly name: string;
  readonly artifact: ApiArtifact;
}

export type ArtifactRow = ApiArtifact | TagRow;

export interface BatchDialogProps<Row = ApiArtifact> {
  readonly repository: string;
  readonly batch: Batch<Row>;
  readonly onClose: () => void;
}

export const isTag = (row: ArtifactRow): row is TagRow => "artifact" in row;

export const artifactOf = (row: ArtifactRow): ApiArtifact => (isTag(row) ? row.artifact : row);

/** Several tags may point to one artifact. The action runs once for it, and its rows share the result. */
export function artifactsIn(batch: Batch<ArtifactRow>): Batch<ApiArtifact> {
  const distinct = (rows: readonly ArtifactRow[]) => [
    ...new Map(rows.map(artifactOf).map((each) => [each.digest, each])).values(),
  ];
  return {
    rows: distinct(batch.rows),
    async run(act, rank) {
      const results = new Map<string, Promise<unknown>>();
      const once = (row: ArtifactRow) => {
        const artifact = artifactOf(row);
        const result = results.get(artifact.digest) ?? act(artifact);
        results.set(artifact.digest, result);
        return result;
      };
      return distinct(await batch.run(once, (row) => rank?.(artifactOf(row)) ?? 0));
    },
  };
}

export function tagsIn(batch: Batch<ArtifactRow>): Batch<TagRow> {
  return {
    rows: batch.rows.filter(isTag),
    run: async (act) => (await batch.run(async (row) => isTag(row) && act(row))).filter(isTag),
  };
}
