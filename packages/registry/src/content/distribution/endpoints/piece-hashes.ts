// GET /v2/<name>/_sampan/pieces/<digest>, an extension: the SHA-256 of each piece of a blob (ADR 0048).

import { parseDigest, pieceHashesHeader } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/index.ts";
import { type FoundBlob, findBlob } from "../../blobs/blob-links.ts";
import { hasPieceHashes } from "../../blobs/piece-hashes.ts";
import { findKeptLayer } from "../../lazy-pull/kept-layers.store.ts";
import type { DistributionContext } from "../context.ts";
import { contentReply, emptyReply, failureReply, type Reply } from "../reply.ts";
import { type Call, headerOf } from "../request.ts";

/** After this long, the client gets 202 and the hashing continues. */
const waitMs = 5_000;

export async function getPieceHashes(context: DistributionContext, call: Call): Promise<Reply> {
  const parsed = parseDigest(call.argument);
  if (!parsed.ok) return failureReply(parsed.error, { detail: { digest: call.argument } });
  const digest = parsed.value;
  const { repository } = call;
  const blob = await withSnapshot(
    context.store,
    async (reader) =>
      (await findBlob(reader, repository, digest)) ?? findKeptLayer(reader, { repository, digest }),
  );
  if (blob === null) return failureReply("blob-unknown", { detail: { digest } });
  const { env, pieceHashing } = context;
  const known = await pieceHashing.find(digest);
  const onlyStored = /\bonly-if-cached\b/.test(headerOf(call.request, "cache-control") ?? "");
  const hashes =
    known !== null || onlyStored || !isOffered(blob)
      ? known
      : await new Promise<Uint8Array | "pending" | null>((resolve) => {
          const timer = env.clock.timer(waitMs, () => resolve("pending"));
          void pieceHashing.get(digest, "request").then((computed) => {
            timer.cancel();
            resolve(computed);
          });
        });
  if (hashes === "pending") return emptyReply(202, ["Retry-After", "1"]);
  if (hashes === null) {
    const message = "the registry has no piece hashes for this blob";
    return failureReply("blob-unknown", { message, detail: { digest } });
  }
  const body = { type: "bytes", bytes: hashes } as const;
  return contentReply(200, { type: "application/octet-stream", bytes: hashes.length, body }, []);
}

/** Adds the header that announces the hashes to the response to a HEAD or a range request. */
export function offeringPieceHashes({ request }: Call, blob: FoundBlob, reply: Reply): Reply {
  const isWholePull = request.method === "GET" && request.headers.range === undefined;
  if (isWholePull || !isOffered(blob)) return reply;
  return { ...reply, headers: [...reply.headers, pieceHashesHeader, "sha256"] };
}

function isOffered({ bytes, isDamaged }: FoundBlob): boolean {
  return isDamaged !== true && hasPieceHashes(bytes);
}
