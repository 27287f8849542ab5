// Referrers: which manifests name a digest as their subject (OCI distribution-spec, "Listing
// Referrers").

import type { Reader } from "@sampan/kv/txn";
import type { Digest, Manifest, RepositoryName } from "@sampan/oci/model";
import { parseManifest, referrerArtifactType } from "@sampan/oci/model";
import { ignoreUnreadable, readable } from "../../base/index.ts";
import { signaturesOf } from "../artifacts/accessories/accessories.store.ts";
import { type ReferrerRecord, referrerRecords } from "./manifest-records.ts";
import { findListedManifest, findManifest } from "./manifests.ts";

/**
 * The maximum JSON size of a referrer record, which includes the annotations that the list returns.
 */
export const referrerBytesMax = 1024 * 1024;

/** One descriptor of the referrers list. */
export interface Referrer extends ReferrerRecord {
  readonly digest: Digest;
}

export interface ReferrerPage {
  readonly referrers: readonly Referrer[];
  readonly more: boolean;
}

export function encodeReferrer(manifest: Manifest, size: number): Uint8Array {
  return referrerRecords.encode({
    mediaType: manifest.mediaType,
    size,
    artifactType: referrerArtifactType(manifest),
    annotations: manifest.annotations,
  });
}

/** A page ends after the entry that takes it past this many bytes of records. */
const pageBytesMax = 2 * 1024 * 1024;
/** Entries per scan. This bounds memory use when annotations are large. */
const scanEntries = 32;

/** Lists referrers in digest order. An unknown subject gives an empty page, never a 404. */
export async function listReferrers(
  reader: Reader,
  of: { readonly repository: RepositoryName; readonly subject: Digest },
  page: {
    /** Returns only referrers of this type, or all if null. */
    readonly artifactType: string | null;
    readonly after: Digest | null;
    /** 1 to 1,000; a page also ends at about 2 MiB of records. */
    readonly limit: number;
  },
): Promise<ReferrerPage> {
  const referrers: Referrer[] = [];
  let bytes = 0;
  let after = page.after;
  const { repository, subject } = of;
  let signature = await signatureReferrer(reader, of, after).catch(ignoreUnreadable);
  for (;;) {
    const range = referrerRecords.range({ repository, subject }, after && { ...of, digest: after });
    const entries = await reader.scan(range, { limit: scanEntries });
    const found: { referrer: Referrer; size: number }[] = [];
    for (const { key, value } of entries) {
      const { digest } = referrerRecords.idOf(key);
      const record = readable(value, referrerRecords.decode);
      if (record !== null) found.push({ referrer: { digest, ...record }, size: value.length });
      after = digest;
    }
    if (signature !== null && (entries.length < scanEntries || signature.digest < (after ?? ""))) {
      found.push({ referrer: signature, size: 0 });
      found.sort((a, b) => (a.referrer.digest < b.referrer.digest ? -1 : 1));
      signature = null;
    }
    for (const { referrer, size } of found) {
      if (page.artifactType !== null && referrer.artifactType !== page.artifactType) continue;
      if (referrers.length === page.limit || bytes > pageBytesMax) return { referrers, more: true };
      referrers.push(referrer);
      bytes += size;
    }
    if (entries.length < scanEntries) return { referrers, more: false };
  }
}

/** Harbor also lists the signature under cosign's `.sig` tag, though it has no `subject`. */
async function signatureReferrer(
  reader: Reader,
  { repository, subject }: { readonly repository: RepositoryName; readonly subject: Digest },
  after: Digest | null,
): Promise<Referrer | null> {
  const [signature] = await signaturesOf(reader, repository, [subject]);
  if (signature === undefined || signature.digest <= (after ?? "")) return null;
  const { digest } = signature;
  const found = await findManifest(reader, repository, { type: "digest", digest });
  if (found === null) return null;
  const { mediaType, bytes, content } = found;
  const parsed = content.type === "inline" ? parseManifest(content.bytes, mediaType) : null;
  // A signature that is too large to be stored inline is listed without its annotations.
  const annotations = parsed?.ok === true ? parsed.value.annotations : {};
  const listed = await findListedManifest(reader, repository, { type: "digest", digest });
  return {
    digest,
    mediaType,
    size: bytes,
    artifactType: listed?.artifactType ?? null,
    annotations,
  };
}
