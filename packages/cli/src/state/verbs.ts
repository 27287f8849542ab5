// `sampan export` and `sampan apply`. Their code loads on first use.

import { verb } from "../admin/client/verb.ts";
import type { ApplyOptions } from "./apply.ts";

export const exportVerb = verb<{ readonly schema?: boolean }>({
  name: "export",
  description: "Print the registry's configuration as YAML. It has no secrets and no images.",
  options: [{ flags: "--schema", means: "print the JSON Schema of the document instead" }],
  notes: "Guide: sampan docs configuration-as-code",
  examples: ["sampan export > registry.yaml", "sampan export --schema > registry.schema.json"],
  run: async (call) => (await import("./export.ts")).runExport(call),
});

export const applyVerb = verb<ApplyOptions>({
  name: "apply",
  description: "Apply a configuration file to the registry. It shows a plan and carries it out.",
  options: [
    {
      flags: "-f, --file <FILE>",
      means: "YAML or JSON, up to 16 MiB; - is standard input",
      required: true,
    },
    { flags: "--dry-run", means: "only show the plan" },
    { flags: "--prune", means: "remove what the file's sections do not list; never images" },
    { flags: "--yes", means: "let --prune weaken protections without asking" },
    { flags: "--rotate-secrets", means: "also set the secrets of existing objects" },
  ],
  notes: `The exit code is 2 if the file has an error; nothing is changed then.
Guide: sampan docs configuration-as-code`,
  examples: ["sampan apply -f registry.yaml --dry-run", "sampan apply -f registry.yaml --prune"],
  run: async (call) => (await import("./apply.ts")).runApply(call),
});
