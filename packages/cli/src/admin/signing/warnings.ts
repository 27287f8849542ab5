// Warns if a project's signature settings and its trusted signers do not fit together.

import {
  type ApiProject,
  type ApiSigner,
  type ApiWithdrawnTrust,
  projectSetting,
} from "@sampan/registry/schema";
import { api, withQuery } from "../client/paths.ts";
import type { Call } from "../client/verb.ts";

const formats = [
  { name: "cosign", key: "enable_content_trust_cosign", types: ["key", "keyless"] },
  { name: "notation", key: "enable_content_trust", types: ["certificate"] },
] as const;

const requiredFormats = ({ metadata }: Partial<ApiProject>) =>
  formats.filter(({ key }) => projectSetting(metadata, key));

export function requiresSignatures(project: Partial<ApiProject>): boolean {
  return requiredFormats(project).length > 0;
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
    const answer = await server.ask("GET", api`/projects/${name}/withdrawn-trust`);
    const withdrawn = answer.status === 200 ? (answer.body as ApiWithdrawnTrust) : null;
    if (withdrawn?.accepts_any_signature === false) {
      const scope = withdrawn.formats.length > 0 ? ` --project ${name}` : "";
      terminal.err(
        `warning: ${name} requires signatures and its last trusted signer was removed, so no image ` +
          `passes; ${remedy}, or accept any signature with: sampan trust reset${scope}\n`,
      );
      return;
    }
    terminal.err(
      `warning: ${name} requires signatures but has no trusted signer. This is weak: a ` +
        `signature only has to be present, and anyone who can push can add one; ${remedy}\n`,
    );
    return;
  }
  if (Number(headers.get("x-total-count")) > signers.length) return;
  for (const format of requiredFormats(project)) {
    if (signers.some(({ type }) => format.types.some((each) => each === type))) continue;
    terminal.err(
      `warning: ${name} requires ${format.name} signatures, but none of its trusted signers ` +
        `uses ${format.name}, so no image passes; ${remedy}\n`,
    );
  }
}
