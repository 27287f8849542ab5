// Finds the tagged images and models that a policy selects, and asks the pull policies about them.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { preheatUser } from "../../access/index.ts";
import { effectiveProject, type Project } from "../../base/index.ts";
import {
  lazyTagOf,
  listManifests,
  listRepositoryNames,
  type ManifestKinds,
  type ManifestOf,
  type PullCheck,
  reasonToRefuse,
  resolveLazyTag,
  statManifest,
} from "../../content/index.ts";
import { compileFilters, type Filters, readArtifact, subjectOfTag } from "../../remote/index.ts";
import { type Policy, selectsModels } from "./policy.core.ts";

export interface Image extends ManifestOf {
  /** One of the tags that the policy selects. */
  readonly tag: string;
}

export interface Gate {
  readonly checks: readonly PullCheck[];
  readonly kinds: ManifestKinds;
}

const pageSize = 200;

/** The returned `repository` filter takes full names, and accepts only the policy's project. */
export function filtersOf(policy: Policy): Filters {
  const { project, selection } = policy;
  const hasModels = selectsModels(policy);
  const filters = compileFilters([
    { type: "name", value: selection.repository },
    { type: "tag", value: selection.tag, decoration: "matches" },
    { type: "label", value: selection.labels, decoration: "matches" },
  ]);
  const prefix = `${project}/`;
  return {
    ...filters,
    hasKind: true,
    kind: ({ image, model }) => image || (model && hasModels),
    repository: (name) => name.startsWith(prefix) && filters.repository(name.slice(prefix.length)),
    tag: (tag) => tag !== "" && subjectOfTag(tag) === null && filters.tag(tag),
  };
}

/** Returns true if the filter selects the tag or the name of its eStargz copy. */
export function selectsEither(filters: Filters, tag: string): boolean {
  return filters.tag(tag) || filters.tag(lazyTagOf(tag as Tag) ?? "");
}

/**
 * Returns null if the manifest is gone, or if the tag and label filters do not select it. A filter that
 * matches `TAG-esgz` but none of the tags selects the eStargz copy.
 */
export async function selectImage(
  reader: Reader,
  filters: Filters,
  manifest: ManifestOf,
): Promise<Image | null> {
  const either = { ...filters, tag: (each: string) => selectsEither(filters, each) };
  const tags = (await readArtifact(reader, either, manifest))?.references ?? [];
  const tag = tags.find(filters.tag);
  if (tag !== undefined) return { ...manifest, tag };
  for (const name of tags.flatMap((each) => lazyTagOf(each as Tag) ?? [])) {
    const lazy = await resolveLazyTag(reader, manifest.repository, name);
    if (lazy !== null) return { ...manifest, digest: lazy.copy, tag: name };
  }
  return null;
}

export async function* selectImages(reader: Snapshot, policy: Policy): AsyncGenerator<Image> {
  const { project } = policy;
  const filters = filtersOf(policy);
  for (let after: string | null = null, more = true; more;) {
    const page = await listRepositoryNames(reader, { project, after, limit: pageSize });
    for (const name of page.names.filter(filters.repository))
      yield* imagesIn(reader, filters, name);
    after = page.names.at(-1) ?? null;
    more = page.more;
  }
}

async function* imagesIn(
  reader: Snapshot,
  filters: Filters,
  repository: RepositoryName,
): AsyncGenerator<Image> {
  for (let after: Digest | null = null, more = true; more;) {
    const page = await listManifests(reader, repository, { after, limit: pageSize });
    const images = await Promise.all(
      page.manifests.map(({ digest }) => selectImage(reader, filters, { repository, digest })),
    );
    yield* images.filter((image) => image !== null);
    after = page.manifests.at(-1)?.digest ?? null;
    more = page.more;
  }
}

/** Returns why a pull of the image would be refused, or null. Audit-only policies refuse nothing. */
export async function refusalOf(
  reader: Snapshot,
  { checks, kinds }: Gate,
  { project: stored, image }: { readonly project: Project; readonly image: Image },
): Promise<string | null> {
  const { repository, digest } = image;
  const lazy = await resolveLazyTag(reader, repository, image.tag as Tag);
  const judged = lazy?.copy === digest ? lazy.original : digest;
  const manifest = await statManifest(reader, repository, { type: "digest", digest: judged });
  if (manifest === null) return "the image was deleted";
  const blocked = await reasonToRefuse(reader, repository, manifest);
  if (blocked !== null) return blocked;
  const identity = { type: "token", name: preheatUser, access: [] } as const;
  const project = await effectiveProject(reader, stored);
  const pull = { project, repository, manifest, reader, kinds, identity, userAgent: "" };
  for (const check of checks) {
    const reason = check.modeOf(project) === "enforce" ? await check.check(pull) : null;
    if (reason !== null) return reason;
  }
  return null;
}
