// Warns if a project's signature settings and its trusted signers do not fit together.

import type { ApiProject, ApiSigner } from "@sampan/registry/schema";
import { api, withQuery } from "../client/paths.ts";
import type { Call } from "../client/verb.ts";

type Metadata = Readonly<Record<string, string | undefined>>;

const formats = [
  { name: "cosign", key: "enable_content_trust_cosign", types: ["key", "keyless"] },
  { name: "notation", key: "enable_content_trust", types: ["certificate"] },
];

export function requiresSignatures({ metadata }: Partial<ApiProject>): boolean {
  return requiredFormats(metadata ?? {}).length > 0;
}

function requiredFormats(metadata: Metadata): typeof formats {
  return formats.filter(({ key }) => metadata[key] === "true");
}

/** Prints nothing if the caller may not list the project's signers. */
export async function warnOfMissingSigners(
  { server, terminal }: Call,
  project: Partial<ApiProject>,
): Promise<void> {
  const { name } = project;
  if (name === undefined || !requiresSignatures(project)) return;
  const path = withQuery(api`/projects/${name}/signers`, { page_size: 100 });
  const { status, body, headers } = await server.ask("GET", path);
  if (status !== 200) return;
  const signers = body as readonly ApiSigner[];
  const remedy = "see sampan trust add --help";
  if (signers.length === 0) {
    terminal.err(
      `warning: ${name} requires signatures but has no trusted signer. This is weak: a ` +
        `signature only has to be present, and anyone who can push can add one; ${remedy}\n`,
    );
    return;
  }
  if (Number(headers.get("x-total-count")) > signers.length) return;
  for (const format of requiredFormats(project.metadata ?? {})) {
    if (signers.some(({ type }) => format.types.includes(type))) continue;
    terminal.err(
      `warning: ${name} requires ${format.name} signatures, but none of its trusted signers ` +
        `uses ${format.name}, so no image passes; ${remedy}\n`,
    );
  }
}
