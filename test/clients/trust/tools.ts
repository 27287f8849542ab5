// Installs the signing tools: cosign, a local Fulcio and Rekor, and a program built on notation-go.

import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { isInstalled, run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { programFolder } from "../built-programs.ts";
import type { PreparedNeed } from "../client.ts";
import { findGo, runGo } from "../scan/go.ts";

const sharedData = join(root, "..", "shared", "data", "scanning-and-signing");
const sigstoreSource = join(sharedData, "sigstore", "local");
const notationSource = join(sharedData, "notation", "peer");
const noSharedData = "../shared/data/scanning-and-signing is missing";
const cosignVersion = "3.0.4";

const cosignNeed: PreparedNeed = {
  command: "cosign",
  version: cosignVersion,
  whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
  async prepare(folder) {
    const channel = ["--override-channels", "--channel", "conda-forge"];
    const args = ["create", "--yes", "--prefix", folder, ...channel, `cosign==${cosignVersion}`];
    await run("micromamba", args);
  },
};

/** It has its own `node_modules`, because `@sigstore/mock` fails beside Sampan's ASN.1 libraries. */
const sigstoreNeed: PreparedNeed = {
  command: "local-sigstore",
  version: "0.12.1",
  whyUnavailable: () => (existsSync(sigstoreSource) ? null : noSharedData),
  async prepare(folder) {
    await copyInto(folder, await filesOf(sigstoreSource));
    const quiet = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"];
    await run("npm", ["install", "--prefix", folder, ...quiet], { directory: folder });
  },
};

const notationNeed: PreparedNeed = {
  command: "notation-peer",
  version: "1.3.2",
  whyUnavailable() {
    if (!existsSync(notationSource)) return noSharedData;
    return findGo() === null ? "Go is not installed" : null;
  },
  async prepare(folder) {
    const userAgent = join(root, "test", "clients", "trust", "user-agent.go");
    await copyInto(folder, [...(await filesOf(notationSource)), userAgent]);
    await runGo(["build", "-o", "notation-peer", "."], folder);
  },
};

export const cosignNeeds: readonly PreparedNeed[] = [cosignNeed, sigstoreNeed];
export const signingNeeds: readonly PreparedNeed[] = [...cosignNeeds, notationNeed];

export const cosignProgram = join(programFolder(cosignNeed), "bin", "cosign");
export const sigstoreScript = join(programFolder(sigstoreNeed), "local-sigstore.mjs");
export const notationProgram = join(programFolder(notationNeed), "notation-peer");

async function filesOf(folder: string): Promise<string[]> {
  return (await readdir(folder)).map((name) => join(folder, name));
}

/** Creates `folder`. The copies are writable even if the originals are not. */
async function copyInto(folder: string, files: readonly string[]): Promise<void> {
  await mkdir(folder);
  for (const file of files) await writeFile(join(folder, basename(file)), await readFile(file));
}
