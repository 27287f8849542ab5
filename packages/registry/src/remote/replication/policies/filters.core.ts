// Which artifacts a policy selects, and what their repositories are called at the destination.

import type { Result } from "@sampan/env";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { parseRepositoryName } from "@sampan/oci/model";
import { selects } from "../../../base/index.ts";
import type { PolicyFields, PolicyFilter } from "./policy.core.ts";

/** An Ollama model is both. */
export type ArtifactKind = Readonly<Record<"image" | "model", boolean>>;

/** An artifact is selected if it passes all filters. An empty filter passes everything. */
export interface Filters {
  /** A pattern that covers all selected repositories, for listing; empty for all. */
  readonly namePattern: string;
  readonly hasLabels: boolean;
  /** False if `kind` passes everything. */
  readonly hasKind: boolean;
  kind(kind: ArtifactKind): boolean;
  repository(name: string): boolean;
  /** An untagged artifact has the empty tag. */
  tag(tag: string): boolean;
  labels(names: readonly string[]): boolean;
}

export function compileFilters(filters: readonly PolicyFilter[]): Filters {
  const given = filters.filter(({ value }) => value.length > 0);
  const names = given.filter((filter) => filter.type === "name");
  const labels = given.filter((filter) => filter.type === "label");
  const nameTests = names.map(({ value }) => selects({ pattern: value, excludes: false }));
  const tagTests = given
    .filter((filter) => filter.type === "tag")
    .map(({ value, decoration }) =>
      selects({ pattern: value, excludes: decoration === "excludes" }),
    );
  const kinds = given.flatMap((filter) =>
    filter.type === "resource" && filter.value !== "artifact" ? [filter.value] : [],
  );
  return {
    namePattern: names[0]?.value ?? "",
    hasLabels: labels.length > 0,
    hasKind: kinds.length > 0,
    kind: (kind) => kinds.every((name) => kind[name]),
    repository: (name) => nameTests.every((test) => test(name)),
    tag: (tag) => tagTests.every((test) => test(tag)),
    labels: (present) =>
      labels.every(({ value, decoration }) => {
        const hasAll = value.every((label) => present.includes(label));
        return hasAll !== (decoration === "excludes");
      }),
  };
}

const imageConfigTypes: readonly string[] = [
  "application/vnd.oci.image.config.v1+json",
  "application/vnd.docker.container.image.v1+json",
];

/** `artifactType` is the manifest's artifact type or config media type; null for a plain index. */
export function isImageType(artifactType: string | null): boolean {
  return artifactType === null || imageConfigTypes.includes(artifactType);
}

/** Returns the subject that a tag of cosign or of the referrers tag schema names, or null. */
export function subjectOfTag(tag: string): Digest | null {
  const hex = /^sha256-([0-9a-f]{64})(?:\.(?:sig|att|sbom))?$/.exec(tag)?.[1];
  return hex === undefined ? null : (`sha256:${hex}` as Digest);
}

/** Returns true if the policy can give several repositories the same name. */
export function flattens({ destNamespace, destNamespaceReplaceCount }: PolicyFields): boolean {
  return destNamespace !== "" && destNamespaceReplaceCount !== 0;
}

/**
 * With the namespace `n`, `a/b/app` becomes `n/a/b/app` (count 0), `n/b/app` (1) or `n/app` (-1). The last
 * component is never replaced.
 */
export function destinationOf(
  policy: Pick<PolicyFields, "destNamespace" | "destNamespaceReplaceCount">,
  source: RepositoryName,
): Result<RepositoryName, string> {
  const { destNamespace, destNamespaceReplaceCount: count } = policy;
  if (destNamespace === "") return { ok: true, value: source };
  const components = source.split("/");
  const replaced = count < 0 || count >= components.length ? -1 : count;
  const name = [destNamespace, ...components.slice(replaced)].join("/");
  const parsed = parseRepositoryName(name);
  if (parsed.ok) return parsed;
  return { ok: false, error: `the destination ${name} is not a valid repository name` };
}
