// Renders artifacts in Harbor's form. Each kind of record is read for a whole batch at once.

import type { IncomingHttpHeaders } from "node:http";
import type { Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { mediaTypes } from "@sampan/oci/model";
import { type Encoded, type Identity, numberOf } from "../../access/index.ts";
import {
  type ApiArtifact,
  type ApiTag,
  apiBase,
  isoTime,
  type ModelFormat,
  modelType,
  reportMediaTypes,
  timeOrZero,
} from "../../base/index.ts";
import { sbomTypes } from "../assessments/sbom-types.core.ts";
import { readImmutableTags } from "../immutability/immutable-tags.store.ts";
import { labelsOfArtifacts } from "../labels/artifact-labels.store.ts";
import { apiLabel } from "../labels/labels.api.ts";
import { lazyPullStates } from "../lazy-pull/status.ts";
import type { ListedManifest } from "../manifests/manifests.ts";
import { readModelFormats } from "../manifests/model-formats.ts";
import { readPullTimes } from "../pulls/pulls.store.ts";
import { readRunning } from "../running/totals.api.ts";
import { listTimedTags, type TimedTag } from "../tags/tags.ts";
import { accessoriesOf } from "./accessories/accessories.store.ts";
import { apiAccessory } from "./accessories/accessory.api.ts";
import { inheritedAccessories } from "./accessories/inherited.api.ts";
import type { ArtifactDetailsReader } from "./artifact-details.api.ts";
import { iconDigestOf } from "./icons/icons.core.ts";

export interface ApiArtifactSource extends ListedManifest {
  readonly projectId: number;
  readonly repository: RepositoryName;
}

/** Harbor's query parameters that select what is returned with an artifact. */
export const artifactOptions = {
  with_tag: { type: "boolean", default: true },
  with_label: { type: "boolean", default: false },
  with_accessory: { type: "boolean", default: true },
  with_inherited_accessory: { type: "boolean", default: false },
  with_immutable_status: { type: "boolean", default: false },
  with_signature: { type: "boolean", default: false },
  /** Not in Harbor. With `with_signature`, adds the signatures of indexes that list the artifact. */
  with_index_signature: { type: "boolean", default: false },
  with_scan_overview: { type: "boolean", default: false },
  with_sbom_overview: { type: "boolean", default: false },
  /** Not in Harbor. */
  with_lazy_pull: { type: "boolean", default: false },
  /** Not in Harbor. */
  with_running: { type: "boolean", default: false },
} as const;

export interface ArtifactOptions {
  readonly with_tag?: boolean;
  readonly with_label?: boolean;
  readonly with_accessory?: boolean;
  readonly with_inherited_accessory?: boolean;
  readonly with_immutable_status?: boolean;
  readonly with_signature?: boolean;
  readonly with_index_signature?: boolean;
  readonly with_scan_overview?: boolean;
  readonly with_sbom_overview?: boolean;
  readonly with_lazy_pull?: boolean;
  readonly with_running?: boolean;
}

/** What scans, SBOMs and signatures say about an artifact. */
export interface Assessment {
  readonly isScanned: boolean;
  readonly fields: Pick<ApiArtifact, "scan_overview" | "signatures" | "sbom_overview">;
}

/** The security area implements it. It reads only what `options` ask for, in the order of `sources`. */
export type ReadAssessments = (
  context: Pick<ArtifactReadContext, "reader" | "reportType" | "nowMs">,
  sources: readonly ApiArtifactSource[],
  options: ArtifactOptions,
) => Promise<readonly Assessment[]>;

export interface ArtifactReadContext {
  readonly reader: Snapshot;
  readonly identity: Identity;
  readonly details: ArtifactDetailsReader;
  readonly readAssessments: ReadAssessments;
  readonly view: "list" | "single";
  /** The key of `scan_overview`, or null if the client accepts no supported report type. */
  readonly reportType: string | null;
  readonly nowMs: number;
}

/** Returns the JSON text of each artifact. All must belong to one repository. */
export async function artifactsJson(
  context: ArtifactReadContext,
  sources: readonly ApiArtifactSource[],
  options: ArtifactOptions,
): Promise<Encoded<ApiArtifact, string>[]> {
  const { reader, details: detailsReader, view } = context;
  const [first] = sources;
  if (first === undefined) return [];
  const { repository } = first;
  const withImmutable = options.with_immutable_status ?? false;
  const digests = sources.map(({ digest }) => digest);
  const [formats, details, pulls, tags, labels, accessories, assessments, lazy, running] =
    await Promise.all([
      readModelFormats(reader, sources),
      Promise.all(sources.map((source) => detailsReader.read(reader, source, view))),
      readPullTimes(reader, repository, digests),
      options.with_tag === false ? [] : apiTags(reader, sources, { withImmutable }),
      options.with_label === true ? labelsOfArtifacts(reader, repository, digests) : [],
      options.with_accessory === false ? [] : accessoriesOf(reader, repository, digests),
      context.readAssessments(context, sources, options),
      options.with_lazy_pull === true ? lazyPullStates(reader, repository, digests) : [],
      options.with_running === true ? readRunning(reader, context.identity, sources) : [],
    ]);
  const inherited = options.with_inherited_accessory
    ? await inheritedAccessories(reader, repository, digests)
    : [];
  return sources.map((source, index) => {
    const own = labels[index] ?? [];
    const about = accessories[index] ?? [];
    const assessment = assessments[index];
    const lazyPull = lazy[index];
    const pulledMs = pulls[index] ?? null;
    const artifact: ApiArtifact = {
      ...apiArtifact(source, formats[index] ?? null, assessment?.isScanned ?? false),
      pull_time: timeOrZero(pulledMs),
      // Harbor returns null for an artifact without tags.
      tags: tags[index]?.length ? tags[index] : null,
      ...(own.length === 0 ? {} : { labels: own.map(apiLabel) }),
      ...(about.length === 0
        ? {}
        : { accessories: about.map((each) => apiAccessory(repository, each)) }),
      ...(inherited[index]?.length ? { inherited_accessories: inherited[index] } : {}),
      ...assessment?.fields,
      ...(lazyPull === undefined || lazyPull.status === "None" ? {} : { lazy_pull: lazyPull }),
      ...(running[index] && { running: running[index] }),
    };
    const text = `${JSON.stringify(artifact).slice(0, -1)}${details[index] ?? ""}}`;
    return text as Encoded<ApiArtifact, string>;
  });
}

function apiArtifact(
  source: ApiArtifactSource,
  format: ModelFormat | null,
  hasScan: boolean,
): ApiArtifact {
  const { repository, digest, artifactType, mediaType } = source;
  const type = typeOf(artifactType, format);
  const names = [
    ...additionsOf(source, format),
    ...(type === "IMAGE" || hasScan ? ["vulnerabilities"] : []),
  ];
  const links = names.map((addition) => [
    addition,
    { href: `${pathOf(repository, digest)}/additions/${addition}`, absolute: false },
  ]);
  return {
    id: numberOf(`${repository}@${digest}`),
    type,
    icon: iconDigestOf(type),
    project_id: source.projectId,
    repository_id: numberOf(repository),
    repository_name: repository,
    digest,
    media_type: artifactType ?? mediaType,
    manifest_media_type: mediaType,
    artifact_type: artifactType ?? mediaType,
    size: source.totalBytes,
    push_time: isoTime(source.pushedMs),
    ...(links.length === 0 ? {} : { addition_links: Object.fromEntries(links) }),
  };
}

/** The repository's name is encoded twice, as Harbor's clients do it. */
function pathOf(repository: RepositoryName, digest: Digest): string {
  const slash = repository.indexOf("/");
  const name = encodeURIComponent(encodeURIComponent(repository.slice(slash + 1)));
  const project = repository.slice(0, slash);
  return `${apiBase}/projects/${project}/repositories/${name}/artifacts/${digest}`;
}

/** Further tags of an artifact are omitted. */
const tagsShownMax = 1_000;

/** Returns the tags in the order of `sources`, which must all belong to one repository. */
export async function apiTags(
  reader: Snapshot,
  sources: readonly ApiArtifactSource[],
  { withImmutable }: { readonly withImmutable: boolean },
): Promise<ApiTag[][]> {
  const [first] = sources;
  if (first === undefined) return [];
  const { repository } = first;
  const digests = sources.map(({ digest }) => digest);
  const tags = await listTimedTags(reader, repository, { digests, limit: tagsShownMax });
  const immutable = withImmutable ? await readImmutableTags(reader, repository) : null;
  return sources.map((source, index) => {
    const shown = tagIn(source, immutable);
    return (tags[index] ?? []).map(shown);
  });
}

/** Returns a renderer for the artifact's tags. `immutable` is null if it was not requested. */
export function tagIn(
  { repository, digest }: ApiArtifactSource,
  immutable: { has(tag: Tag): boolean } | null,
): (tag: TimedTag) => ApiTag {
  const repositoryId = numberOf(repository);
  const artifactId = numberOf(`${repository}@${digest}`);
  // Most tags of an artifact share a push time, so the formatted time is reused.
  let last = { pushedMs: 0, time: isoTime(0) };
  return ({ tag, pushedMs, pulledMs }) => {
    if (last.pushedMs !== pushedMs) last = { pushedMs, time: isoTime(pushedMs) };
    return {
      id: numberOf(`${repository}:${tag}`),
      repository_id: repositoryId,
      artifact_id: artifactId,
      name: tag,
      push_time: last.time,
      pull_time: timeOrZero(pulledMs),
      immutable: immutable?.has(tag) ?? false,
    };
  };
}

// Harbor's artifact types, by the media type of the config.
const artifactTypes: Readonly<Record<string, string>> = {
  [mediaTypes.ociConfig]: "IMAGE",
  [mediaTypes.dockerConfig]: "IMAGE",
  "application/vnd.cncf.helm.config.v1+json": "CHART",
  "application/vnd.wasm.config.v1+json": "WASM",
  "application/vnd.cnab.manifest.v1": "CNAB",
  [sbomTypes.spdx.artifactType]: "SBOM",
  [sbomTypes.cyclonedx.artifactType]: "SBOM",
};

/** `application/vnd.acme.model.config.v1+json` is a MODEL. */
const namedType = /^application\/vnd\.[^.]*\.(.*)\.config\.[^.]*\+json$/;

/** `format` comes from `readModelFormats`. */
export function typeOf(artifactType: string | null, format: ModelFormat | null): string {
  if (format !== null) return modelType;
  // An index of images has no config of its own.
  if (artifactType === null) return "IMAGE";
  const named = namedType.exec(artifactType)?.[1]?.toUpperCase();
  return artifactTypes[artifactType] ?? named ?? "UNKNOWN";
}

const additions: Readonly<Record<string, readonly string[]>> = {
  IMAGE: ["build_history"],
  CHART: ["values.yaml", "readme.md", "dependencies"],
  SBOM: ["sbom"],
};

const modelAdditions = ["readme.md", "license", "files"];

/** Returns the names of an artifact's additions. An index of images or of models has none. */
export function additionsOf(
  { artifactType, mediaType }: ListedManifest,
  format: ModelFormat | null,
): readonly string[] {
  if (format !== null) return mediaType === mediaTypes.ociIndex ? [] : modelAdditions;
  return artifactType === null ? [] : (additions[typeOf(artifactType, null)] ?? []);
}

/**
 * Returns the first supported type in Harbor's `X-Accept-Vulnerabilities` header, or null if there
 * is none. Both types have the same content here.
 */
export function reportTypeOf(headers: IncomingHttpHeaders): string | null {
  const accepted = String(headers["x-accept-vulnerabilities"] ?? "").trim();
  if (accepted === "") return reportMediaTypes[0];
  const types = accepted.split(",").map((type) => type.trim());
  return types.find((type) => reportMediaTypes.some((known) => known === type)) ?? null;
}
