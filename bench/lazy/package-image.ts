// An image of this machine's Debian packages: a layer with the essential ones, one with Python, and
// layers with the others in the order of their names. It has only their files in /usr, and is built
// once for each size, into the cache.

import { createHash } from "node:crypto";
import {
  createReadStream,
  createWriteStream,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { isPrepared, prepare, programFolder } from "#clients/built-programs";
import type { PreparedNeed } from "#clients/client";
import { runSync } from "#harness/command";
import { BenchRefusal } from "../harness/result.ts";
import { type LayeredImage, readImage, writeManifest } from "../p2p/layered-image.ts";

/** A layer gets packages until its files have this size, or enough to finish the image. */
const layerBytesMax = 300e6;
const layerBytesMin = 10e6;
/** A cautious guess at how much gzip shrinks files, so that the last layers are small. */
const compression = 2.5;
/** Links into /usr, through which the kernel finds the dynamic linker. */
const rootLinks = ["/bin", "/lib", "/lib64", "/sbin"];

interface Package {
  readonly isEssential: boolean;
  readonly dependencies: readonly string[];
}

/** The layers have at least `bytes`, compressed. The first call takes about two minutes for 500 MB. */
export async function packageImage(bytes: number): Promise<LayeredImage> {
  const need: PreparedNeed = {
    command: "package-image",
    version: String(bytes),
    whyUnavailable: () => null,
    prepare: (folder) => build(folder, bytes),
  };
  if (!isPrepared(need)) await prepare(need);
  return readImage(programFolder(need));
}

async function build(folder: string, bytes: number): Promise<void> {
  const installed = installedPackages();
  if (!installed.has("python3"))
    throw new BenchRefusal("the image needs Python: apt-get install python3");
  mkdirSync(folder, { recursive: true });
  const left = new Set([...installed.keys()].sort());
  const take = (names: readonly string[]): string[] =>
    names.flatMap((name) =>
      left.delete(name) ? [name, ...take(installed.get(name)?.dependencies ?? [])] : [],
    );
  const diffIds: string[] = [];
  let written = 0;
  const addLayer = async (files: readonly string[]): Promise<void> => {
    const path = join(folder, `blob-${diffIds.length + 1}`);
    diffIds.push(await writeLayer(path, files));
    written += lstatSync(path).size;
  };

  const essential = [...left].filter((name) => installed.get(name)?.isEssential);
  await addLayer([...rootLinks.filter(existsSync), ...take(essential).flatMap(filesOf)]);
  await addLayer(take(["python3"]).flatMap(filesOf));
  while (written < bytes) {
    if (left.size === 0) {
      const sizeMax = Math.floor(written / 1e6);
      throw new BenchRefusal(`too few packages are installed: use --size ${sizeMax} or less`);
    }
    const files: string[] = [];
    let room = Math.min(layerBytesMax, Math.max(layerBytesMin, (bytes - written) * compression));
    const isNearEnd = room < layerBytesMax;
    for (const name of left) {
      left.delete(name);
      for (const file of filesOf(name)) {
        if (isNearEnd && room <= 0) break;
        files.push(file);
        room -= lstatSync(file).size;
      }
      if (room <= 0) break;
    }
    await addLayer(files);
  }
  writeManifest(folder, diffIds);
}

/** Leaves out packages that are larger than a layer, which would be most of the image. */
function installedPackages(): Map<string, Package> {
  const fields = [
    "db:Status-Status",
    "Package",
    "Installed-Size",
    "Essential",
    "Pre-Depends",
    "Depends",
  ];
  const format = `${fields.map((field) => `\${${field}}`).join("\\t")}\\n`;
  const packages = new Map<string, Package>();
  for (const line of runSync("dpkg-query", ["--show", "--showformat", format]).split("\n")) {
    const [status, name = "", kibibytes, essential, ...needs] = line.split("\t");
    const dependencies = needs.flatMap((list) => list.split(",").map(nameIn));
    if (status === "installed" && Number(kibibytes) * 1024 <= layerBytesMax)
      packages.set(name, { isEssential: essential === "yes", dependencies });
  }
  return packages;
}

/** Returns the first package of a dependency such as `a:any (>= 1) | b`. */
function nameIn(dependency: string): string {
  return dependency.trim().split(/[ :]/)[0] ?? "";
}

/** Includes the bytecode that Python compiled when the package was installed. */
function filesOf(name: string): string[] {
  const listed = runSync("dpkg-query", ["--listfiles", name]).split("\n");
  const files = listed
    .filter((path) => path.startsWith("/") && existsSync(path))
    .map((path) => join(realpathSync(dirname(path)), basename(path)))
    .filter((path) => path.startsWith("/usr/"));
  return files.flatMap((path) => (path.endsWith(".py") ? [path, ...bytecodeOf(path)] : path));
}

function bytecodeOf(source: string): string[] {
  const folder = join(dirname(source), "__pycache__");
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const prefix = `${basename(source, ".py")}.`;
  return names.filter((name) => name.startsWith(prefix)).map((name) => join(folder, name));
}

/** Writes the files as a gzipped tar, sorted as a builder does, and returns the digest of the tar. */
async function writeLayer(path: string, files: readonly string[]): Promise<string> {
  const entries = new Set<string>();
  for (const file of files) {
    for (let entry = file; entry !== "/"; entry = dirname(entry)) entries.add(entry.slice(1));
  }
  const [list, tar] = [`${path}.list`, `${path}.tar`];
  writeFileSync(list, [...entries].sort().join("\0"));
  runSync("tar", [
    "--no-recursion",
    "--numeric-owner",
    "--null",
    "-C",
    "/",
    "-cf",
    tar,
    "-T",
    list,
  ]);
  const hash = createHash("sha256");
  const content = createReadStream(tar).on("data", (chunk) => hash.update(chunk));
  await pipeline(content, createGzip(), createWriteStream(path));
  for (const file of [list, tar]) rmSync(file);
  return `sha256:${hash.digest("hex")}`;
}
