// Combines a repository's tag list with what the provider's API knows: push times, labels and untagged
// artifacts. A login that may only pull often cannot read that API, so the tags alone must be enough.

import { IoError, ok } from "@sampan/env";
import { type Digest, parseDigest, type RepositoryName, type Tag } from "@sampan/oci/model";
import { type Answer, type Provider, refusal, type Signal } from "./providers/provider.ts";

export interface ArtifactListOptions {
  /** If true, the list fails unless the provider's API can be read. */
  readonly withLabels?: boolean;
  /** Returns true for the tags that the caller wants. The empty tag stands for untagged artifacts. */
  selects?(tag: string): boolean;
  /** Called if the provider's API cannot be read, so that only the tags are listed. */
  warn?(message: string): void;
}

export interface ListedArtifact {
  /** A tag, or the digest of an untagged artifact. */
  readonly reference: Tag | Digest;
  /** These are null if the provider does not list them. */
  readonly digest: Digest | null;
  readonly pushedMs: number | null;
  /** The names of its Harbor labels. Empty for other providers. */
  readonly labels: readonly string[];
}

/** `tags` is null if /v2/ does not know the repository, which is also its answer if there is no tag. */
export async function listArtifacts(
  provider: Provider,
  of: {
    readonly name: RepositoryName;
    readonly tags: readonly Tag[] | null;
    readonly signal: Signal;
  },
  { withLabels = false, selects = () => true, warn = () => {} }: ArtifactListOptions,
): Answer<ListedArtifact[]> {
  const { name, signal } = of;
  const tags = of.tags ?? [];
  const listed = new Map<string, ListedArtifact>(
    tags.map((reference) => [reference, { reference, digest: null, pushedMs: null, labels: [] }]),
  );
  // One tag needs no order, and a vendor's list of thousands is slow.
  const isNeeded = withLabels || selects("") || tags.filter((tag) => selects(tag)).length > 1;
  if (provider.listDetails === undefined || !isNeeded) return ok([...listed.values()]);
  const details = await provider.listDetails(name, signal).catch((error: unknown) => {
    // A firewall may block the vendor's API, which is often on another host.
    const isLasting = error instanceof IoError && ["unreachable", "protocol"].includes(error.code);
    if (withLabels || !isLasting) throw error;
    return refusal(400, error.message);
  });
  if (!details.ok) {
    const { code, message } = details.error;
    if (code === "not-found" && of.tags === null) return ok([]);
    if (withLabels || code === "too-many-requests") return details;
    warn(`cannot list the push times and untagged artifacts of ${name}: ${message}`);
    return ok([...listed.values()]);
  }
  for (const { tag, pushedMs, labels = [], ...detail } of details.value) {
    const parsed = parseDigest(detail.digest);
    const digest = parsed.ok ? parsed.value : null;
    const reference = tag === null ? digest : listed.get(tag)?.reference;
    if (reference) listed.set(reference, { reference, digest, pushedMs, labels });
  }
  return ok([...listed.values()]);
}
