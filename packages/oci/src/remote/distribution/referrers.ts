// Lists a manifest's referrers, such as signatures and SBOMs (OCI distribution-spec, end-12a and
// end-12b, and "Unavailable Referrers API" for the fallback).

import type { Result } from "@sampan/env";
import { err, IoError, ok } from "@sampan/env";
import type { Descriptor, Digest, Tag } from "../../model/index.ts";
import {
  digestAlgorithm,
  digestHex,
  manifestBytesMax,
  mediaTypes,
  parseManifest,
} from "../../model/index.ts";
import { parseNextLink } from "../requests/challenge.ts";
import type { RepositoryEndpoint } from "../requests/endpoint.ts";
import { repositoryScope, repositoryUrl } from "../requests/endpoint.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { nextUrl } from "./lists.ts";
import { BoundedList } from "./lists-limit.ts";
import { getManifest } from "./manifests.ts";

export interface ReferrersOptions {
  readonly artifactType?: string;
  /** If true, a registry without the API gives an empty list, and its fallback tag is not read. */
  readonly skipFallbackTag?: boolean;
  readonly signal?: AbortSignal;
}

export interface Referrers {
  readonly descriptors: readonly Descriptor[];
  /** False if the registry has no referrers API, so clients must maintain the fallback tag. */
  readonly api: boolean;
}

/** The annotations of one descriptor may be as large as a manifest. */
const limits = { pagesMax: 1_000, itemsMax: 10_000, bytesMax: 32 * 2 ** 20 };

export async function listReferrers(
  endpoint: RepositoryEndpoint,
  subject: Digest,
  options: ReferrersOptions,
): Promise<Result<Referrers, RemoteFailure>> {
  const listed = await readPages(endpoint, subject, options);
  // Registries without the API should return 404, but some return 400 or 405.
  const absent = !listed.ok && [400, 404, 405].includes(listed.error.status);
  if (absent && options.skipFallbackTag === true) return ok({ descriptors: [], api: false });
  const found = absent ? await readTag(endpoint, subject, options) : listed;
  if (!found.ok || options.artifactType === undefined) return found;
  // Server-side filtering is optional, so the client always filters too.
  const wanted = found.value.descriptors.filter((item) => {
    return item.artifactType === options.artifactType;
  });
  return ok({ ...found.value, descriptors: wanted });
}

/** Returns `sha256-<hex>`, the tag of the fallback index. */
export function referrersTag(subject: Digest): Tag {
  const algorithm = digestAlgorithm(subject).slice(0, 32);
  return `${algorithm}-${digestHex(subject).slice(0, 64)}` as Tag;
}

async function readPages(
  endpoint: RepositoryEndpoint,
  subject: Digest,
  { artifactType, signal }: ReferrersOptions,
): Promise<Result<Referrers, RemoteFailure>> {
  const name = `the referrers list of ${endpoint.registry.host}/${endpoint.name}@${subject}`;
  const list = new BoundedList<Descriptor>(name, limits);
  let url = repositoryUrl(endpoint, `referrers/${subject}`);
  if (artifactType !== undefined) url.searchParams.set("artifactType", artifactType);
  const scope = repositoryScope(endpoint, "pull");
  const headers = { accept: mediaTypes.ociIndex };
  for (;;) {
    const request = { method: "GET", url, scope, headers, signal, expect: [200] } as const;
    const answer = await endpoint.exchange(request);
    if (!answer.ok) return answer;
    const bytes = await answer.value.bytes(manifestBytesMax);
    list.addPage(readIndex(endpoint, bytes));
    const next = parseNextLink(answer.value.header("link"));
    if (next === null) return ok({ descriptors: list.items, api: true });
    url = nextUrl(next, url);
  }
}

async function readTag(
  endpoint: RepositoryEndpoint,
  subject: Digest,
  { signal }: ReferrersOptions,
): Promise<Result<Referrers, RemoteFailure>> {
  const reference = { type: "tag", tag: referrersTag(subject) } as const;
  const index = await getManifest(endpoint, reference, signal);
  if (index.ok) return ok({ descriptors: readIndex(endpoint, index.value.bytes), api: false });
  return index.error.code === "not-found" ? ok({ descriptors: [], api: false }) : err(index.error);
}

function readIndex(endpoint: RepositoryEndpoint, bytes: Uint8Array): readonly Descriptor[] {
  const index = parseManifest(bytes, mediaTypes.ociIndex);
  if (index.ok && index.value.type === "index") return index.value.children;
  const why = index.ok ? "is an image" : index.error.message;
  throw new IoError("protocol", `invalid referrers list from ${endpoint.registry.host}: ${why}`);
}
