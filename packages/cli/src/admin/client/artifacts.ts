// Reads the artifacts that a list command names.

import {
  artifactRoute,
  type QueryOf,
  type RepositoryRef,
  repositoryRoute,
} from "@sampan/registry/api";
import type { ApiArtifact } from "@sampan/registry/schema";
import { pagesOf } from "./lists.ts";
import { parseRepositoryOrArtifact } from "./names.ts";
import type { ServerClient } from "./server-client.ts";

export const listedWord = {
  "<REPOSITORY>": "PROJECT/REPOSITORY; with :TAG or @DIGEST, only that artifact",
} as const;

export async function* artifactPages(
  server: ServerClient,
  name: string,
  query: QueryOf<`GET ${typeof repositoryRoute}/artifacts`>,
): AsyncGenerator<readonly Partial<ApiArtifact>[]> {
  const { reference, ...repository } = parseRepositoryOrArtifact(name, server.url);
  if (reference === null) {
    let isFirst = true;
    const pages = pagesOf(server, `GET ${repositoryRoute}/artifacts`, {
      params: repository,
      query,
    });
    for await (const page of pages) {
      if (isFirst && page.length === 0) await demandRepository(server, repository);
      isFirst = false;
      yield page.map(withoutZeroTimes);
    }
    return;
  }
  yield [
    withoutZeroTimes(
      (await server.demand(`GET ${artifactRoute}`, { params: { ...repository, reference }, query }))
        .body,
    ),
  ];
}

/** A mistyped repository has an empty list too. The caller may lack the permission to check it. */
async function demandRepository(server: ServerClient, params: RepositoryRef): Promise<void> {
  const answer = await server.ask(`GET ${repositoryRoute}`, { params });
  if (answer.status === 404) await server.demand(`GET ${repositoryRoute}`, { params });
}

/** A script that reads `--json` would take the API's "never", in the year 1, for a very old pull. */
export function withoutZeroTimes(artifact: Partial<ApiArtifact>): Partial<ApiArtifact> {
  const copy = structuredClone(artifact);
  for (const each of [copy, ...(copy.tags ?? [])]) {
    if (each.pull_time?.startsWith("0001-")) delete each.pull_time;
  }
  return copy;
}
