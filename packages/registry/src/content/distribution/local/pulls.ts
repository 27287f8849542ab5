// Pulls through the /v2/ handlers for a caller that another API has authenticated and authorized.

import type { IncomingHttpHeaders } from "node:http";
import { errorCode, IoError } from "@sampan/env";
import {
  createDigester,
  type Digest,
  digestAlgorithm,
  parseDigest,
  type RepositoryName,
} from "@sampan/oci/model";
import type { Identity } from "../../../access/index.ts";
import { type BlobBody, streamBlobBody } from "../../../base/index.ts";
import type { DistributionContext, RepositoryRoute } from "../context.ts";
import { dispatch } from "../miss-handler.ts";
import { type Reply, replyHeader } from "../reply.ts";
import { routes } from "../routes.ts";

export type PullFor = (
  caller: { readonly identity: Identity; readonly clientAddress: string | null },
  repository: RepositoryName,
  headers: IncomingHttpHeaders,
) => (kind: "manifests" | "blobs", reference: string) => Promise<Reply>;

const body = { bytes: 0, drain: async () => {} };

export function createPullFor(context: DistributionContext): PullFor {
  return ({ identity, clientAddress }, repository, headers) =>
    async (kind, argument) => {
      const route = routes.find(
        (each) => each.method === "GET" && each.path.includes(`/${kind}/{`),
      );
      const path = `/v2/${repository}/${kind}/${argument}`;
      const request = { method: "GET", path, query: "", headers, origin: "", clientAddress, body };
      const resolved = await context.resolveName?.(repository, request);
      // The caller named a project, so no mirror answers in its place.
      const serve = resolved && !resolved.isAlias ? resolved.serve : dispatch;
      const reply = await serve(context, route as RepositoryRoute, {
        request,
        repository,
        argument,
        identity,
      });
      const digest = parseDigest(argument);
      const content = reply.body;
      if (kind !== "blobs" || !digest.ok || reply.status !== 200 || content === null) return reply;
      const bytes = Number(replyHeader(reply, "content-length"));
      const open = async () => verified(context, digest.value, content);
      return { ...reply, body: { type: "stream", bytes, open } };
    };
}

/** The clients of other APIs may not check digests, so the last chunk waits for this check. */
async function* verified(
  { damage }: DistributionContext,
  digest: Digest,
  content: BlobBody,
): AsyncGenerator<Uint8Array> {
  const digester = createDigester(digestAlgorithm(digest));
  let last: Uint8Array | null = null;
  try {
    for await (const chunk of streamBlobBody(content)) {
      digester.update(chunk);
      if (last !== null) yield last;
      last = chunk;
    }
    if (digester.finish() !== digest) throw new IoError("corrupt", `the blob ${digest} is damaged`);
  } catch (error) {
    await damage.report(digest, errorCode(error) === "corrupt" ? "digest" : "size");
    throw error;
  }
  if (last !== null) yield last;
}
