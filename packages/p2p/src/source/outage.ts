// Answers requests for public content from a node's records while the registry is down.

import { IoError, ok, type Result } from "@sampan/env";
import { verifyDigest } from "@sampan/oci/model";
import { type BlobRequest, inlineBytesMax } from "../wire/messages.ts";
import type { PublicContent } from "./public-content.ts";
import type { FoundManifest, ManifestRequest, Refusal, Source } from "./source.ts";

/**
 * With these texts, a 5xx status comes from the supernode itself, and the registry may well be up.
 * Agents match on them, so they must not change.
 */
export const declinedText = {
  notAllowed: "is not in the list of allowed registries",
  elsewhere: "pull from it directly",
  busy: "too many requests: this node already has",
  tooLarge: "the manifest is too large to relay",
} as const;

const declinedTexts: readonly string[] = [
  ...Object.values(declinedText),
  // The same in release 0.1.0.
  "is not among the registries that are read here",
  "the node has to ask it itself",
  "questions open already",
  "ask the registry itself",
];

/** Returns the answer, or the result of `recall` if the registry is down and that is not null. */
export async function orDuringOutage<Value>(
  asking: Promise<Result<Value, Refusal>>,
  recall: () => Value | null,
): Promise<Result<Value, Refusal>> {
  try {
    const answer = await asking;
    const known = !answer.ok && isOutage(answer.error) ? recall() : null;
    return known === null ? answer : ok(known);
  } catch (error) {
    const known = error instanceof IoError ? recall() : null;
    if (known === null) throw error;
    return ok(known);
  }
}

function isOutage({ message, status }: Refusal): boolean {
  return status >= 500 && !declinedTexts.some((text) => message.includes(text));
}

/** Records the answer to a manifest request, and replaces it if the registry is down. */
export function recordedManifest(
  records: PublicContent,
  wanted: ManifestRequest,
  asking: Promise<Result<FoundManifest, Refusal>>,
): Promise<Result<FoundManifest, Refusal>> {
  const recorded = asking.then((answer) => {
    if (answer.ok) records.addManifest(wanted, answer.value);
    else records.refused(wanted, wanted.reference, answer.error);
    return answer;
  });
  return orDuringOutage(recorded, () => {
    const known = records.findManifest(wanted);
    return known === null ? null : { ...known, pull: "recalled" };
  });
}

/** Makes the source remember proofs of possession for public blobs. */
export function withProofs(source: Source, records: PublicContent): Source {
  return {
    ...source,
    hasProved: (wanted) => records.findBlob(wanted)?.proved === true,
    markProved: (wanted) => records.markProved(wanted),
  };
}

/** Returns a supernode's source, which keeps answering for public content during an outage. */
export function withPublicContent(source: Source, records: PublicContent): Source {
  return {
    ...withProofs(source, records),
    manifest: (wanted, signal) => {
      return recordedManifest(records, wanted, source.manifest(wanted, signal));
    },
    find: (wanted, signal) => {
      const recorded = source.find(wanted, signal).then((answer) => {
        if (answer.ok) records.addBlob(wanted, { bytes: answer.value.bytes, content: null });
        else records.refused(wanted, wanted.digest, answer.error);
        return answer;
      });
      return orDuringOutage(recorded, () => {
        const known = records.findBlob(wanted);
        const isUsable = known !== null && (known.proved || known.bytes <= inlineBytesMax);
        return isUsable ? { bytes: known.bytes, ranges: true } : null;
      });
    },
    read: async (wanted, range, signal) => {
      const { start, end } = range;
      const content = records.findBlob(wanted)?.content ?? null;
      if (content !== null && end <= content.length) return ok(once(content.subarray(start, end)));
      const read = await source.read(wanted, range, signal);
      const isSmall = start === 0 && end <= inlineBytesMax;
      return read.ok && isSmall ? ok(recording(read.value, records, wanted)) : read;
    },
  };
}

async function* once(content: Uint8Array): AsyncGenerator<Uint8Array> {
  yield content;
}

/** Passes the chunks on, and records them if they are the whole blob. */
async function* recording(
  chunks: AsyncIterable<Uint8Array>,
  records: PublicContent,
  wanted: BlobRequest,
): AsyncGenerator<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) {
    parts.push(chunk);
    yield chunk;
  }
  const content = Buffer.concat(parts);
  if (verifyDigest(wanted.digest, content)) records.addContent(wanted, content);
}
