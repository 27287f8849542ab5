// Pulls through the /v2/ handlers for a caller that another API has authenticated and authorized.

import type { IncomingHttpHeaders } from "node:http";
import type { RepositoryName } from "@sampan/oci/model";
import type { Identity } from "../../auth/auth.ts";
import type { DistributionContext, RepositoryRoute } from "../context.ts";
import { dispatch } from "../miss-handler.ts";
import type { Reply } from "../reply.ts";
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
      return serve(context, route as RepositoryRoute, { request, repository, argument, identity });
    };
}
