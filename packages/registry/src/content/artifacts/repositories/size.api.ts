// The size of a repository. A request measures a bounded part, and the client adds the parts up.

import { parseDigest } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  allowedRepositories,
  type Context,
  failed,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import { type ApiRepositorySize, repositorySizeSchema } from "../../../base/index.ts";
import {
  type RepositoryParams,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "../path-params.api.ts";
import { measurePage, type Position } from "./size.store.ts";

const pagesPerRequest = 40;

const query = {
  type: "object",
  properties: { cursor: { type: "string", maxLength: 255 } },
} as const;

export const sizeRoute = route({
  operation: "sampanGetRepositorySize",
  method: "GET",
  path: `${repositoryPath}/size`,
  access: { project: "artifact:list" },
  schema: { params: repositoryParams, query, reply: repositorySizeSchema },
  handle: measure,
});

function measure(
  context: Context,
  request: ApiRequest<RepositoryParams, XStatic<typeof query>>,
): Promise<ApiReply<ApiRepositorySize>> {
  return read(context, async (reader) => {
    let position = parseCursor(request.query.cursor || "blob");
    if (position === null)
      return failed("bad-request", "cursor must be the `next` of an earlier response");
    const resolved = await resolveRepository(reader, request);
    if (!resolved.ok) return resolved.error;
    const { project, repository } = resolved.value;
    const sizes = { sole: 0, trash: 0, shared: 0 };
    for (let pages = 0; position !== null && pages < pagesPerRequest; pages += 1) {
      // Other requests run between two pages.
      if (position.after !== null) await context.env.clock.sleep(0);
      position = await measurePage(reader, repository.name, position, sizes);
    }
    // The split reveals that other repositories have the same layers.
    const { all } = await allowedRepositories(
      reader,
      request.identity,
      project,
      "repository:delete",
    );
    return reply(200, {
      size: sizes.sole + sizes.trash + sizes.shared,
      ...(all &&
        request.repositories.all && {
          reclaimable_size: sizes.sole + sizes.trash,
          shared_size: sizes.shared,
          trash_size: sizes.trash,
        }),
      ...(position && { next: `${position.kind}-${position.after ?? ""}` }),
    } satisfies ApiRepositorySize);
  });
}

function parseCursor(text: string): Position | null {
  const [kind, after] = text.split("-");
  if (kind !== "blob" && kind !== "content") return null;
  if (!after) return { kind, after: null };
  const digest = parseDigest(after);
  return digest.ok ? { kind, after: digest.value } : null;
}
