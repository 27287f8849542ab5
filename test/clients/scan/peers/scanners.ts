// Runs Syft, Trivy and osv-scanner on an image archive, offline and in an empty network namespace.

import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import sqlite from "node-sqlite3-wasm";
import { tryRun } from "../../../harness/command.ts";
import { programFolder } from "../../built-programs.ts";
import type { PreparedNeed } from "../../client.ts";
import { installConda } from "../installers.ts";
import {
  advisoryFolder,
  trivyArguments,
  trivyProgram,
  whyNoTrivy,
  writeTrivyDatabase,
} from "../trivy.ts";
import type { PublishedJar } from "./images/jars.ts";
import { type Found, type Listed, listedOf } from "./listing.ts";

export const syftNeed = condaNeed("syft", "1.44.0");
export const osvScannerNeed = condaNeed("osv-scanner", "2.2.2");

export interface PeerResults {
  readonly syft: readonly Listed[];
  readonly trivy: readonly Listed[];
  readonly osvScanner: readonly Found[];
}

/** Writes the peers' databases into `folder`, which `runPeers` then takes. */
export async function preparePeers(folder: string, jars: readonly PublishedJar[]): Promise<void> {
  await writeTrivyDatabase(folder);
  await writeTrivyJarIndex(join(folder, "java-db"), jars);
  await cp(advisoryFolder, join(folder, "osv-scanner"), { recursive: true });
}

export async function runPeers(folder: string, archive: string): Promise<PeerResults> {
  const syft = await runSyft(folder, archive);
  const trivy = await runTrivy(folder, archive);
  // In an image, osv-scanner reads neither gems nor Composer's packages, and it guesses the names of
  // jars. So it also gets Trivy's list.
  const components = trivy
    .filter(({ purl }) => !purl.startsWith("pkg:deb/"))
    .map(({ purl }) => ({ type: "library", name: purl, purl }));
  const sbom = join(folder, "trivy.cdx.json");
  await writeFile(sbom, JSON.stringify({ bomFormat: "CycloneDX", specVersion: "1.5", components }));
  const osvScanner = [
    ...(await runOsvScanner(folder, ["image", "--archive", archive])),
    ...(await runOsvScanner(folder, ["source", "--lockfile", sbom])),
  ];
  return { syft, trivy: trivy.map(({ purl, path }) => listedOf(purl, path)), osvScanner };
}

async function runSyft(folder: string, archive: string): Promise<Listed[]> {
  type Artifact = {
    type: string;
    name: string;
    version: string;
    purl: string;
    locations: { path: string }[];
    metadata?: { virtualPath?: string };
  };
  const output = join(folder, "syft.json");
  const args = [
    "scan",
    `docker-archive:${archive}`,
    "--select-catalogers=-file,+conda-meta-cataloger",
    `--output=syft-json=${output}`,
  ];
  await runOffline(programOf(syftNeed), args, { folder });
  const { artifacts } = await readJson<{ artifacts: Artifact[] }>(output);
  return artifacts.map(({ type, name, version, purl, locations, metadata }) => {
    // A jar's virtual path includes the archives around it.
    const path = (
      metadata?.virtualPath?.replace(/(?<=\.[jw]ar):/g, "/") ??
      locations[0]?.path ??
      ""
    ).slice(1);
    return purl === "" ? { type, name, version, path } : listedOf(purl, path);
  });
}

async function runTrivy(
  folder: string,
  archive: string,
): Promise<{ purl: string; path: string }[]> {
  type Result = {
    Target: string;
    Packages?: { Identifier: { PURL?: string }; FilePath?: string }[];
  };
  const output = join(folder, "trivy.json");
  // --offline-scan would also keep it from looking up jars in its local index.
  const args = trivyArguments(folder).filter((argument) => argument !== "--offline-scan");
  await runOffline(trivyProgram(), [...args, `--input=${archive}`, `--output=${output}`], {
    folder,
  });
  const { Results = [] } = await readJson<{ Results?: Result[] }>(output);
  return Results.flatMap(({ Target, Packages = [] }) =>
    Packages.flatMap(({ Identifier: { PURL: purl }, FilePath: path = Target }) =>
      purl ? [{ purl, path }] : [],
    ),
  );
}

const osvTypes: Readonly<Record<string, string>> = {
  "crates.io": "cargo",
  Debian: "deb",
  Go: "golang",
  Maven: "maven",
  npm: "npm",
  Packagist: "composer",
  PyPI: "pypi",
  RubyGems: "gem",
};
const osvExitCodes = { clean: 0, vulnerable: 1, noPackages: 128 };

async function runOsvScanner(
  folder: string,
  [command = "", ...target]: readonly string[],
): Promise<Found[]> {
  type Entry = {
    package: { name: string; os_package_name?: string; version: string; ecosystem: string };
    groups?: { ids: string[]; aliases?: string[] }[];
  };
  type Result = { source: { path: string; type: string }; packages: Entry[] };
  const output = join(folder, "osv-scanner.json");
  await writeFile(output, "{}");
  const args = [
    "scan",
    command,
    "--offline",
    "--all-vulns",
    "--format=json",
    `--output=${output}`,
    ...target,
  ];
  await runOffline(programOf(osvScannerNeed), args, { folder, codes: Object.values(osvExitCodes) });
  const { results } = await readJson<{ results?: Result[] | null }>(output);
  return (results ?? []).flatMap(({ source, packages }) =>
    packages.flatMap(({ package: { name, os_package_name, version, ecosystem }, groups = [] }) =>
      groups.map(({ ids, aliases }) => ({
        type: osvTypes[ecosystem.replace(/:.*/, "")] ?? ecosystem,
        name: os_package_name || name,
        version,
        path: source.type === "sbom" ? "" : source.path.replace(/^\//, ""),
        ids: [...new Set([...ids, ...(aliases ?? [])])],
      })),
    ),
  );
}

/** Trivy identifies a jar by its checksum, in an index of Maven's repository. This is the part it needs. */
async function writeTrivyJarIndex(folder: string, jars: readonly PublishedJar[]): Promise<void> {
  await mkdir(folder);
  const database = new sqlite.Database(join(folder, "trivy-java.db"));
  database.exec(`BEGIN;
    CREATE TABLE artifacts (id INTEGER PRIMARY KEY, group_id TEXT, artifact_id TEXT);
    CREATE TABLE indices (artifact_id INTEGER, version TEXT, sha1 BLOB, archive_type TEXT)`);
  for (const [id, { group, artifact, version, sha1 }] of jars.entries()) {
    database.run("INSERT INTO artifacts VALUES (?, ?, ?)", [id, group, artifact]);
    database.run("INSERT INTO indices VALUES (?, ?, ?, 'jar')", [
      id,
      version,
      Buffer.from(sha1, "hex"),
    ]);
  }
  database.exec("COMMIT");
  database.close();
  await writeFile(join(folder, "metadata.json"), JSON.stringify({ Version: 1 }));
}

async function runOffline(
  program: string,
  args: readonly string[],
  { folder, codes = [0] }: { readonly folder: string; readonly codes?: readonly number[] },
): Promise<void> {
  const environment = {
    HOME: folder,
    TMPDIR: folder,
    SYFT_CHECK_FOR_APP_UPDATE: "false",
    OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY: folder,
  };
  const { code, stderr } = await tryRun("unshare", ["--net", program, ...args], {
    environment,
    directory: folder,
  });
  if (code === null || !codes.includes(code))
    throw new Error(`${program} exited with ${code}: ${stderr.slice(-800)}`);
}

function condaNeed(command: string, version: string): PreparedNeed {
  const prepare = (folder: string) => installConda(folder, [`${command}==${version}`]);
  return { command, version, whyUnavailable: whyNoTrivy, prepare };
}

function programOf(need: PreparedNeed): string {
  return join(programFolder(need), "bin", need.command);
}

async function readJson<Value>(path: string): Promise<Value> {
  return JSON.parse(await readFile(path, "utf8"));
}
