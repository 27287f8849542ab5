// `sampan trust add|list|remove|reset`: manages the trusted signers of a project or of the whole system.

import { ownerOf } from "@sampan/registry/api";
import type { ApiProject, ApiSigner } from "@sampan/registry/schema";
import { pagesOf, printList } from "../client/lists.ts";
import { printDone } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";
import { type SignerOptions, signerRequestOf } from "./request.ts";
import { requiresSignatures, warnOfMissingSigners } from "./warnings.ts";

interface Scope {
  readonly project?: string;
}

const nameWord = { "<NAME>": "the signer's name" } as const;
const projectOption = {
  flags: "--project <NAME>",
  means: "the project; without this, the whole system",
} as const;

const add = verb<Scope & SignerOptions>({
  name: "add",
  words: nameWord,
  description:
    "Trust a signer. It is a cosign public key, a keyless cosign identity or a notation " +
    "certificate.",
  options: [
    projectOption,
    { flags: "--key <FILE>", means: "cosign: the public key" },
    { flags: "--identity <ID>", means: "keyless: the exact identity" },
    {
      flags: "--identity-pattern <PATTERN>",
      means: "keyless: a pattern for the whole identity, in which * matches any text",
    },
    { flags: "--issuer <URL>", means: "keyless: the OIDC issuer" },
    { flags: "--trusted-root <FILE>", means: "keyless: Sigstore's trusted_root.json" },
    { flags: "--certificate <FILE>", means: "notation: the root certificates" },
    {
      flags: "--subject <DN>",
      means: "notation: the subject of the signing certificate, or * for any",
    },
    {
      flags: "--timestamp-certificate <FILE>",
      means: "notation: the root certificates of timestamp authorities",
    },
  ],
  quiet: "the name",
  notes: "To require signatures: sampan project policy NAME --require-cosign",
  examples: [
    "sampan trust add release --project team-a --key cosign.pub",
    "sampan trust add alice --identity alice@example.com \\\n" +
      "    --issuer https://accounts.google.com --trusted-root trusted_root.json",
    "sampan trust add corp --certificate root.pem --subject C=US,ST=WA,O=Example",
  ],
  async run(call, name) {
    const { project } = call.options;
    const request = await signerRequestOf(name, call.options);
    const { route, params } = ownerOf(project);
    const { body } = await call.server.demand(`POST ${route}/signers`, { params, body: request });
    const text = `added trusted signer ${name} for ${project ?? "all projects"}`;
    printDone(call, { text, json: body, name });
    const shown = project === undefined ? null : await readProject(call, project);
    if (shown === null) return;
    await warnOfMissingSigners(call, shown);
    if (requiresSignatures(shown)) return;
    const flag = request.type === "certificate" ? "--require-notation" : "--require-cosign";
    const remedy = `sampan project policy ${project} ${flag}`;
    call.terminal.err(`warning: the project does not require signatures yet; run: ${remedy}\n`);
  },
});

const list = verb<Scope>({
  name: "list",
  description: "List the trusted signers. A project's list includes the system's signers.",
  options: [projectOption],
  quiet: "the names",
  examples: ["sampan trust list --project team-a", "sampan trust list"],
  async run(call) {
    const { project } = call.options;
    const { route, params } = ownerOf(project);
    await printList(call, `GET ${route}/signers`, {
      params,
      plural: project === undefined ? "system-wide signers" : `signers of ${project}`,
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        SCOPE: ({ scope }) => scope,
        TYPE: ({ type }) => type,
        ADDED: ({ creation_time }) => wholeSeconds(creation_time),
        IDENTITY: identityOf,
      },
    });
    const shown = project === undefined ? null : await readProject(call, project);
    if (shown !== null) await warnOfMissingSigners(call, shown);
  },
});

const remove = verb<Scope>({
  name: "remove",
  words: nameWord,
  description: "Stop trusting a signer. Its signatures no longer allow pulls.",
  options: [projectOption],
  notes: "Without its last signer, a project that requires signatures denies every image.",
  examples: ["sampan trust remove release --project team-a"],
  async run(call, name) {
    const { project } = call.options;
    const { route, params } = ownerOf(project);
    await call.server.demand(`DELETE ${route}/signers/:signer`, {
      params: { ...params, signer: name },
    });
    const text = `removed trusted signer ${name} from ${project ?? "the system"}`;
    printDone(call, { text, json: { name } });
    await warnOfAffectedProjects(call);
  },
});

const reset = verb<Scope>({
  name: "reset",
  description:
    "Reset the record of removed signers. Where no signer remains, any signature passes again.",
  options: [projectOption],
  examples: ["sampan trust reset --project team-a"],
  async run(call) {
    const { project } = call.options;
    const { route, params } = ownerOf(project);
    const json = { formats: [] };
    await call.server.demand(`PUT ${route}/withdrawn-trust`, { params, body: json });
    printDone(call, { text: `reset the removed signers of ${project ?? "the system"}`, json });
    await warnOfAffectedProjects(call);
  },
});

async function warnOfAffectedProjects(call: Call<Scope>): Promise<void> {
  const { project } = call.options;
  if (project !== undefined) {
    const shown = await readProject(call, project);
    if (shown !== null) await warnOfMissingSigners(call, shown);
    return;
  }
  // Any project may have relied on a signer of the system.
  for await (const page of pagesOf(call.server, "GET /projects")) {
    for (const shown of page) await warnOfMissingSigners(call, shown);
  }
}

export const trustNoun: Noun = {
  name: "trust",
  description: "Manage trusted signers and signing keys.",
  verbs: [add, list, remove, reset],
};

/** Returns null if the project cannot be read. A robot may have permission only to update it. */
async function readProject({ server }: Call, name: string): Promise<Partial<ApiProject> | null> {
  const { ok, body } = await server.ask("GET /projects/:project", { params: { project: name } });
  return ok ? body : null;
}

function identityOf(signer: Partial<ApiSigner>): string | undefined {
  if (signer.type !== "keyless") return signer.fingerprint ?? signer.subject;
  const identity = signer.identity ?? `pattern ${signer.identity_pattern}`;
  return `${identity} from ${signer.issuer}`;
}
