// `sampan import`: its options and help.

import { append, type Noun, verb } from "../admin/client/verb.ts";
import type { ImportFlags } from "./import-harbor.ts";

const harborVerb = verb<ImportFlags>({
  name: "harbor",
  words: { "[URL]": "the address of Harbor" },
  description:
    "Copy a Harbor's configuration, accounts and images. Harbor is only read. " +
    "Run it again to resume or to catch up.",
  options: [
    { flags: "--username <NAME>", means: "an administrator of Harbor (default: admin)" },
    { flags: "--password-file <FILE>", means: "that user's password [HARBOR_PASSWORD]" },
    {
      flags: "--database <URL>",
      means:
        "read passwords and secrets from Harbor's PostgreSQL; put its own password in PGPASSWORD",
    },
    { flags: "--secret-key-file <FILE>", means: "the secretkey file of Harbor, for --database" },
    { flags: "--dry-run", means: "only print the report and the size" },
    {
      flags: "--finish",
      means: "also switch on quotas, and the rules that delete, replicate or notify",
    },
    {
      flags: "--merge <PROJECT>",
      means: "import into this project although Sampan already has it (repeatable)",
      parse: append,
      repeatable: true,
    },
    { flags: "--overwrite", means: "replace conflicting settings, rules and robots with Harbor's" },
    { flags: "--new-ids", means: "go on although some of Harbor's IDs are taken in Sampan" },
    { flags: "--concurrency <N>", means: "artifacts to copy at once (default: 16)" },
    { flags: "--ca-file <FILE>", means: "the CA of Harbor's certificate, as PEM" },
    { flags: "--insecure", means: "do not verify Harbor's certificate" },
    {
      flags: "--harbor-yml <FILE>",
      means: "instead of an import, print this harbor.yml as a Sampan configuration file",
    },
  ],
  notes: `The options under "Server" are those of Sampan, the destination.

The exit code is 1 if anything is missing, in conflict or denied, and 3 if a
registry is unreachable. \`sampan docs harbor\` describes the cut-over.`,
  examples: [
    "sampan import harbor https://harbor.example.com --password-file pw --dry-run",
    "sampan import harbor --harbor-yml harbor.yml",
  ],
  async run(call, url?: string) {
    const { runImport } = await import("./import-harbor.ts");
    await runImport(call, url);
  },
});

export const importNoun: Noun = {
  name: "import",
  description: "Move to Sampan from another registry.",
  verbs: [harborVerb],
};
