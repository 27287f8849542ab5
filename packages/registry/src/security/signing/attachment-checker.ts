// Verifies the signatures in one attachment of an image. Results are cached, so that a new
// signature does not cause the image's other signatures to be verified again.

import { hash } from "node:crypto";
import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader } from "@sampan/kv/txn";
import type { Descriptor, ImageManifest, Manifest } from "@sampan/oci/model";
import type { Verdict } from "@sampan/trust/model";
import { isBundleType, signatureFormatOf, verifySignatureManifest } from "@sampan/trust/verify";
import { cacheLimit } from "../../base/index.ts";
import {
  type ArtifactContent,
  type Attachment,
  type CheckedSignature,
  findListedManifest,
  type ManifestOf,
  unverified,
} from "../../content/index.ts";
import { clip } from "../vulnerability-policy/policy.core.ts";
import type { EffectiveSigners } from "./signers.store.ts";
import { isFresh, rejectionMs, selectSignatures } from "./verdict.core.ts";

export interface CheckRequest {
  readonly reader: Reader;
  readonly image: ManifestOf;
  readonly trust: EffectiveSigners;
  /** Monotonic time. After it, only the work that has priority is done. */
  readonly deadlineMs: number;
}

export interface AttachmentResult {
  readonly signatures: readonly CheckedSignature[];
  /** When the result must be computed again. */
  readonly untilMs: number;
  readonly isComplete: boolean;
}

export interface AttachmentChecker {
  /**
   * If `priority` is not null, the layers in it and the newest layer are verified even after the
   * deadline.
   */
  check(
    request: CheckRequest,
    attachment: Attachment,
    priority: ReadonlySet<string> | null,
  ): Promise<AttachmentResult>;
}

/** The cache holds this many results and signatures. The least recently used are evicted. */
const cachedMax = 20_000;
/** Work that was cut short, or that could not read its content, is retried after this time. */
const retryMs = 10_000;
/** Verification lets other requests run after this time. */
const sliceMs = 10;
const messageCharsMax = 300;
const never = Number.POSITIVE_INFINITY;

export function createAttachmentChecker(env: Env, content: ArtifactContent): AttachmentChecker {
  const { clock } = env;
  const cache = new BoundedCache<string, AttachmentResult>({
    max: cacheLimit(cachedMax),
    sizeOf: ({ signatures }) => 1 + signatures.length,
  });
  const verifications = env.metrics.counter("sampan_registry_signature_verifications_total", {
    help: "Signatures that were verified, by result (valid or the reason for the rejection).",
    labels: ["result"],
  });
  let pausedMs = 0;

  async function pause(): Promise<void> {
    if (clock.monotonic() - pausedMs < sliceMs) return;
    await clock.sleep(0);
    pausedMs = clock.monotonic();
  }

  async function verify({ reader, image, trust }: CheckRequest, manifest: Manifest) {
    const context = { digest: image.digest, signers: trust.signers, nowMs: clock.now() };
    let untilMs = never;
    const readBlob = async (layer: Descriptor) => {
      const bytes = await content.blob(reader, layer);
      if (bytes === null) untilMs = context.nowMs + retryMs;
      return bytes;
    };
    const verdicts = await verifySignatureManifest(manifest, readBlob, context);
    for (const verdict of verdicts) {
      verifications.add(1, { result: verdict.valid ? "valid" : verdict.reason });
      const endMs = verdict.valid ? (verdict.validUntilMs ?? never) : context.nowMs + rejectionMs;
      untilMs = Math.min(untilMs, endMs);
    }
    return { verdicts: verdicts.map(clipped), untilMs };
  }

  /** Returns the rejection if the manifest is an attestation, and otherwise null. */
  async function attestationOf({ reader, image }: CheckRequest, manifest: ImageManifest) {
    const [first, ...others] = manifest.layers;
    if (first === undefined || others.length > 0 || !isBundleType(first.mediaType)) return null;
    const context = { digest: image.digest, signers: [], nowMs: clock.now() };
    const readBlob = (layer: Descriptor) => content.blob(reader, layer);
    const [verdict] = await verifySignatureManifest(manifest, readBlob, context);
    return verdict?.valid === false && verdict.reason === "attestation" ? clipped(verdict) : null;
  }

  const unfinished = (signatures: readonly CheckedSignature[]): AttachmentResult => ({
    signatures,
    untilMs: clock.now() + retryMs,
    isComplete: false,
  });

  const compute: AttachmentChecker["check"] = async (request, attachment, priority) => {
    const { reader, image, trust, deadlineMs } = request;
    if (priority === null && clock.monotonic() >= deadlineMs) return unfinished([]);
    await pause();
    const reference = { type: "digest", digest: attachment.digest } as const;
    const listed = await findListedManifest(reader, image.repository, reference);
    const manifest = listed && (await content.manifest(reader, listed, (parsed) => parsed));
    if (manifest === null) return { ...unfinished([]), isComplete: true };
    const format = signatureFormatOf(manifest);
    if (format === null || manifest.type !== "image") {
      return { signatures: [], untilMs: never, isComplete: true };
    }
    if (trust.acceptsAny) {
      const verdict = (await attestationOf(request, manifest)) ?? unverified;
      const signature = { ...attachment, format, layer: "", verdict };
      return { signatures: [signature], untilMs: never, isComplete: true };
    }

    // cosign appends a layer for each signature, so the last layer is the newest.
    const parts = format === "cosign" ? manifest.layers.map((one) => [one]) : [manifest.layers];
    const signatures: CheckedSignature[] = [];
    let untilMs = never;
    let isComplete = true;
    const seen = new Set<string>();
    for (const [index, layers] of parts.reverse().entries()) {
      await pause();
      const layer = hashOf(layers);
      // Copies of a layer that has priority would otherwise all be verified after the deadline.
      if (seen.has(layer)) continue;
      seen.add(layer);
      const hasPriority = priority !== null && (index === 0 || priority.has(layer));
      if (!hasPriority && clock.monotonic() >= deadlineMs) {
        isComplete = false;
        continue;
      }
      const result = await verify(request, { ...manifest, layers });
      untilMs = Math.min(untilMs, result.untilMs);
      for (const verdict of result.verdicts) {
        signatures.push({ ...attachment, format, layer, verdict });
      }
    }
    const selected = selectSignatures(signatures);
    return isComplete ? { signatures: selected, untilMs, isComplete } : unfinished(selected);
  };

  return {
    async check(request, attachment, priority) {
      const { image, trust } = request;
      const key = `${trust.revision} ${image.digest} ${attachment.digest} ${attachment.isTagged}`;
      const cached = cache.get(key);
      if (cached !== undefined && isFresh(cached, clock.now())) return cached;
      const result = await compute(request, attachment, priority);
      if (result.isComplete) cache.set(key, result);
      return result;
    },
  };
}

function clipped(verdict: Verdict): Verdict {
  return verdict.valid ? verdict : { ...verdict, message: clip(verdict.message, messageCharsMax) };
}

export function hashOf(value: unknown): string {
  return hash("sha256", JSON.stringify(value), "base64");
}
