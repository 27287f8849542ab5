// Referrers: which manifests name a digest as their subject (OCI distribution-spec, "Listing
// Referrers").

import type { Reader } from "@sampan/kv/txn";
import type { Annotations, Digest, Manifest, RepositoryName } from "@sampan/oci/model";
import { parseManifest, referrerArtifactType } from "@sampan/oci/model";
import { signaturesOf } from "../../features/artifacts/accessories/accessories.store.ts";
import { readKey, referrersRange } from "../../meta/keys.ts";
import {
  decodeJson,
  encodeJson,
  ignoreUnreadable,
  unlessUnreadable,
} from "../../meta/record-bytes.ts";
import { findListedManifest, findManifest } from "./manifests.ts";

const referrerVersion = 1;

/**
 * The maximum JSON size of a referrer record, which includes the annotations that the list returns.
 */
export const referrerBytesMax = 1024 * 1024;

/** One descriptor of the referrers list. */
export interface Referrer {
  readonly digest: Digest;
  readonly mediaType: string;
  /** Bytes. */
  readonly size: number;
  readonly artifactType: string | null;
  readonly annotations: Annotations;
}

export interface ReferrerPage {
  readonly referrers: readonly Referrer[];
  readonly more: boolean;
}

/** The digest is in the key. */
type ReferrerRecord = Omit<Referrer, "digest">;

export function encodeReferrer(manifest: Manifest, size: number): Uint8Array {
  const record: ReferrerRecord = {
    mediaType: manifest.mediaType,
    size,
    artifactType: referrerArtifactType(manifest),
    annotations: manifest.annotations,
  };
  return encodeJson(referrerVersion, record);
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
  let signature = await signatureReferrer(reader, of, after).catch(ignoreUnreadable);
  for (;;) {
    const range = referrersRange(of.repository, of.subject, after);
    const entries = await reader.scan(range, { limit: scanEntries });
    const found: { referrer: Referrer; size: number }[] = [];
    for (const { key, value } of entries) {
      const digest = referrerIn(key);
      const referrer = unlessUnreadable(() => decodeReferrer(digest, value));
      if (referrer !== null) found.push({ referrer, size: value.length });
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

function referrerIn(key: Uint8Array): Digest {
  const segments = readKey(key);
  segments.text();
  segments.digest();
  return segments.digest();
}

export function decodeReferrer(digest: Digest, value: Uint8Array): Referrer {
  const record = decodeJson<ReferrerRecord>(value, referrerVersion);
  const { mediaType, size, artifactType, annotations } = record;
  return { digest, mediaType, size, artifactType, annotations };
}
