// Trivy as a second scanner: its installation, a database converted from the OSV advisories that
// Sampan reads, and the arguments that keep it offline.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { isInstalled, run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { programFolder } from "../built-programs.ts";
import type { PreparedNeed } from "../client.ts";
import { findGo, runGo } from "./go.ts";
import { installConda } from "./installers.ts";

const version = "0.70.0";
const sharedData = join(root, "..", "shared", "data", "scanning-and-signing");

/** Real advisories, laid out like OSV's export. */
export const advisoryFolder = join(sharedData, "osv");

/** Returns the reason why Trivy cannot be compared with on this machine, or null if it can. */
export function whyNoTrivy(): string | null {
  if (!existsSync(advisoryFolder)) return "../shared/data/scanning-and-signing is missing";
  if (!isInstalled("micromamba")) return "micromamba is not installed";
  return findGo() === null ? "Go is not installed" : null;
}

export const trivyNeed: PreparedNeed = {
  command: "trivy",
  version,
  whyUnavailable: whyNoTrivy,
  async prepare(folder) {
    await installConda(folder, [`trivy==${version}`]);
    const converter = join(folder, "bin", "osv-to-trivy");
    await runGo(["build", "-o", converter, "."], join(sharedData, "trivy-db"));
  },
};

export function trivyProgram(): string {
  return join(programFolder(trivyNeed), "bin", "trivy");
}

/** Converts the advisories. The result is not cached, so both scanners always read the same ones. */
export async function writeTrivyDatabase(cacheFolder: string): Promise<void> {
  await run(join(programFolder(trivyNeed), "bin", "osv-to-trivy"), [advisoryFolder, cacheFolder]);
}

/** Returns the arguments for a scan with a JSON report. The caller adds the image. */
export function trivyArguments(cacheFolder: string): string[] {
  return [
    "image",
    "--quiet",
    `--cache-dir=${cacheFolder}`,
    "--cache-backend=memory",
    "--skip-db-update",
    "--skip-java-db-update",
    "--offline-scan",
    "--skip-version-check",
    "--disable-telemetry",
    "--scanners=vuln",
    "--list-all-pkgs",
    "--format=json",
  ];
}
