// Warns if a project's signature settings and its trusted signers do not fit together.

import { type ApiProject, projectSetting } from "@sampan/registry/schema";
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
  const request = { params: { project: name }, query: { page_size: 100 } };
  const listed = await server.ask("GET /projects/:project/signers", request);
  if (!listed.ok) return;
  const { body: signers, headers } = listed;

  const remedy = "see sampan trust add --help";
  if (signers.length === 0) {
    const answer = await server.ask("GET /projects/:project/withdrawn-trust", {
      params: { project: name },
    });
    const withdrawn = answer.ok ? answer.body : null;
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
