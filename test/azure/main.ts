// `npm run azure`: tests blobs and backups on Azurite. The last line counts the tests.

import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import type { Score } from "../clients/suite.ts";
import { reportSuite, runTestFile, sumOf } from "../s3/test-files.ts";
import { startAzurite } from "./azurite.ts";

/** Each is a file in parts/. */
const parts: Readonly<Record<string, string>> = {
  blobs: "the conformance suite of blob stores",
  destination: "the conformance suite of backup destinations",
  crash: "kills a registry during pushes, and checks every acknowledged write",
  released: "opens the blobs, uploads and backup that release 0.6.0 wrote",
  rebuild: "rebuilds lost metadata from the journal",
  oci: "the OCI conformance suite (needs Go)",
  scrub: "finds a changed, a missing and an archived blob",
  gc: "garbage collection and the recycle bin",
  backup: "backs up to Azure, and restores to a disk and to Azure",
  redirect: "pulls through signed URLs (needs skopeo)",
  credentials: "a SAS, a connection string and workload identity (needs openssl)",
  refusals: "starts with a wrong container, secret or endpoint",
  paging: "lists more blobs than one response holds",
  large: "pushes and pulls 2 GiB in 256 MiB of memory",
};
const shortParts = ["blobs", "destination", "crash", "released"];

const usage = `usage: npm run azure -- [--short] [PART…]

  --short  runs ${shortParts.join(", ")}, with one crash round
  --help   shows this help

Without a part, all of them run:
${Object.entries(parts)
  .map(([name, text]) => `  ${name.padEnd(12)} ${text}\n`)
  .join("")}
Exit code 0: no test failed; 1: one did; 2: usage error.
`;

/** The user's own Azure account must never be reached. */
const environment = Object.fromEntries(
  Object.keys(process.env)
    .filter((name) => /^(SAMPAN_(BACKUP_)?)?AZURE_/.test(name))
    .map((name) => [name, undefined]),
);

const { names, isShort } = readOptions();
await reportSuite(async (): Promise<Score> => {
  const azurite = await startAzurite();
  try {
    const scores: Score[] = [];
    for (const name of names) {
      console.log(`# ${name}: ${parts[name]}`);
      const file = new URL(`parts/${name}.js`, import.meta.url);
      scores.push(await runTestFile(file, { ...azurite, isShort }, environment));
    }
    return sumOf(scores);
  } finally {
    await azurite.stop();
  }
});

function readOptions(): { readonly names: readonly string[]; readonly isShort: boolean } {
  try {
    const { values, positionals } = parseArgs({
      options: { short: { type: "boolean" }, help: { type: "boolean" } },
      allowPositionals: true,
    });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const unknown = positionals.find((name) => !Object.hasOwn(parts, name));
    if (unknown !== undefined) throw new Error(`unknown part '${unknown}'`);
    const isShort = values.short === true;
    const all = isShort ? shortParts : Object.keys(parts);
    return { names: positionals.length > 0 ? positionals : all, isShort };
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n${usage}`);
    process.exit(2);
  }
}
