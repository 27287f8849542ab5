// Opens the artifact or repository that an image reference names, or says which part is missing.

import { Alert } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Navigate } from "react-router";
import { send } from "../../api/client.ts";
import { Loaded } from "../../components/states.tsx";
import { artifactLink, repositoryLink } from "../../links.ts";
import { NameResults } from "./name-results.tsx";
import { useText } from "./search-messages.ts";
import type { ReferenceQuery } from "./search-query.ts";

type Resolution =
  | { readonly type: "found"; readonly link: string }
  | { readonly type: "noRepository" | "noTag"; readonly name: string };

export function ReferenceResult({ reference }: { readonly reference: ReferenceQuery }): ReactNode {
  const t = useText();
  const resolution = useQuery({
    queryKey: ["reference", reference],
    queryFn: () => resolve(reference),
    // A tag may have moved since the last search.
    gcTime: 0,
  });
  return (
    <Loaded query={resolution}>
      {(result) =>
        result.type === "found" ? (
          <Navigate to={result.link} replace />
        ) : (
          <>
            <Alert color="yellow" className="wrap-anywhere">
              {t(result.type, { name: result.name, tag: reference.tag ?? "" })}
            </Alert>
            <NameResults
              text={result.type === "noTag" ? result.name : (result.name.split("/").at(-1) ?? "")}
            />
          </>
        )
      }
    </Loaded>
  );
}

/** Uses filtered lists, which are empty where a direct read would fail with 401 or 404. */
async function resolve({ repositories, tag, digest }: ReferenceQuery): Promise<Resolution> {
  for (const name of repositories) {
    const found = await send("GET /repositories", { query: { q: `name=${name}` } });
    if (found.length === 0) continue;
    if (digest !== null && !/:(.{64}){1,2}$/.test(digest)) {
      return {
        type: "found",
        link: `/search?${new URLSearchParams({ q: `${digest} in:${name}` })}`,
      };
    }
    if (digest !== null) return { type: "found", link: artifactLink(name, digest) };
    if (tag === null) return { type: "found", link: repositoryLink(name) };
    const [artifact] = await send(`GET ${repositoryRoute}/artifacts`, {
      params: repositoryParams(name),
      // On its own, the value "nil" would select the untagged artifacts.
      query: { q: tag === "nil" ? "tags={nil}" : `tags=${tag}`, page_size: 1 },
    });
    if (artifact === undefined) return { type: "noTag", name };
    return { type: "found", link: artifactLink(name, artifact.digest) };
  }
  return { type: "noRepository", name: repositories[0] ?? "" };
}
