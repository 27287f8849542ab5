// Reads the artifacts that a list command names.

import type { ApiArtifact } from "@sampan/registry/schema";
import { pagesOf } from "./lists.ts";
import { artifactPath, parseRepositoryOrArtifact, repositoryPath } from "./names.ts";
import { withQuery } from "./paths.ts";
import type { ServerClient } from "./server-client.ts";

export const listedWord = {
  "<REPOSITORY>": "PROJECT/REPOSITORY; with :TAG or @DIGEST, only that artifact",
} as const;

export async function* artifactPages(
  server: ServerClient,
  name: string,
  query: Readonly<Record<string, boolean | string | undefined>>,
): AsyncGenerator<readonly Partial<ApiArtifact>[]> {
  const { reference, ...repository } = parseRepositoryOrArtifact(name, server.url);
  if (reference === null) {
    const path = withQuery(`${repositoryPath(repository)}/artifacts`, query);
    let isFirst = true;
    for await (const page of pagesOf<ApiArtifact>(server, path)) {
      if (isFirst && page.length === 0) await demandRepository(server, repositoryPath(repository));
      isFirst = false;
      yield page.map(withoutZeroTimes);
    }
    return;
  }
  const path = withQuery(artifactPath({ ...repository, reference }), query);
  yield [withoutZeroTimes((await server.demand("GET", path)).body as Partial<ApiArtifact>)];
}

/** A mistyped repository has an empty list too. The caller may lack the permission to check it. */
async function demandRepository(server: ServerClient, path: string): Promise<void> {
  if ((await server.ask("GET", path)).status === 404) await server.demand("GET", path);
}

/** A script that reads `--json` would take the API's "never", in the year 1, for a very old pull. */
export function withoutZeroTimes(artifact: Partial<ApiArtifact>): Partial<ApiArtifact> {
  const copy = structuredClone(artifact);
  for (const each of [copy, ...(copy.tags ?? [])]) {
    if (each.pull_time?.startsWith("0001-")) delete each.pull_time;
  }
  return copy;
}
