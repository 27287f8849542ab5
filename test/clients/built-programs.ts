// Builds clients once, into the user's cache directory, which outlives the clone. They are Go
// modules at pinned versions, and our own test programs for the Go, Rust and Java libraries.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { isInstalled } from "../harness/command.ts";
import type { BuiltNeed, PreparedNeed } from "./client.ts";
import { compilers } from "./compilers.ts";

/** Describes one of our programs. Its version is the hash of its source files. */
export function ownProgram(
  command: string,
  source: string,
  language: BuiltNeed["language"] = "Go",
): BuiltNeed {
  return { command, language, module: ".", version: hashOfSources(source), source };
}

export function hashOfSources(source: string): string {
  const hash = createHash("sha256");
  for (const name of readdirSync(source, { recursive: true, encoding: "utf8" }).sort()) {
    const path = join(source, name);
    // A manual build leaves its output in `target`.
    if (name.startsWith("target") || !statSync(path).isFile()) continue;
    hash.update(name).update(readFileSync(path));
  }
  return hash.digest("hex").slice(0, 12);
}

/** Returns the program's directory, whether or not it has been built. */
export function programFolder(need: BuiltNeed | PreparedNeed): string {
  return join(cacheFolder(), `${need.command}-${need.version}`);
}

export function isBuilt(need: BuiltNeed): boolean {
  return existsSync(join(programFolder(need), need.command));
}

/** Builds the program and prints progress. Throws if the compiler is missing or fails. */
export async function build(need: BuiltNeed): Promise<void> {
  const { command, version, language } = need;
  const compiler = compilers[language];
  const program = compiler.programs.find(isInstalled);
  if (program === undefined) {
    throw new Error(`cannot build ${command}: ${language} is not installed`);
  }
  const folder = programFolder(need);
  const building = `${folder}-${process.pid}`;
  const start = Date.now();
  const seconds = () => Math.round((Date.now() - start) / 1000);
  console.log(`building ${command} ${version} with ${language}`);
  await mkdir(building, { recursive: true });
  try {
    await compiler.build(program, {
      need,
      building,
      cache: join(cacheFolder(), `built-with-${language.toLowerCase()}`),
      progress: (packages) =>
        console.log(`building ${command}: ${packages} packages after ${seconds()} s`),
    });
    await rm(folder, { recursive: true, force: true });
    await rename(building, folder);
  } finally {
    await rm(building, { recursive: true, force: true });
  }
  console.log(`built ${command} ${version} in ${seconds()} s`);
}

export function isPrepared(need: PreparedNeed): boolean {
  return existsSync(join(programFolder(need), "installed"));
}

const preparations = new Map<string, Promise<void>>();

/** Prepares a need once, so that one need can wait for another that is being prepared. */
export function prepare(need: PreparedNeed): Promise<void> {
  const preparation = preparations.get(programFolder(need)) ?? prepareInPlace(need);
  preparations.set(programFolder(need), preparation);
  return preparation;
}

/** Writes a marker last, because a conda environment cannot be moved. */
async function prepareInPlace(need: PreparedNeed): Promise<void> {
  const folder = programFolder(need);
  const start = Date.now();
  console.log(`preparing ${need.command} ${need.version}`);
  await mkdir(cacheFolder(), { recursive: true });
  await rm(folder, { recursive: true, force: true });
  await need.prepare(folder);
  await writeFile(join(folder, "installed"), "");
  console.log(`prepared ${need.command} in ${Math.round((Date.now() - start) / 1000)} s`);
}

export function cacheFolder(): string {
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  return join(cache, "sampan", "clients");
}
