// Finds the system package that installed a language package or a program.
//
// A file list and its files can be in different layers, so the index stores the lists: a 48-bit hash
// for each path that could hold a package, in base64, and the checksums in the same order.

import type { Detector } from "../detectors/detector.ts";
import { type Package, ScanError } from "../model.ts";
import { checksumChars, noChecksum, shortChecksum } from "./checksums.ts";
import type { IndexedFile } from "./layer-index.ts";
import { hashBytes, ownedPathHash } from "./path-changes.ts";
import { thirdPartyNames } from "./third-party.ts";
import { isSystemPackage, type VisibleFile } from "./visible-file.ts";

/** A hash fills whole groups of base64, so a list can be searched without decoding it. */
const hashChars = (hashBytes / 3) * 4;
/** The most paths that one database or file list may have. */
const pathsMax = 4_000_000;
/** Any other file may be a program, which only its mode and content would show. */
const dataDirectory =
  /^usr\/(?:include|lib\/\.build-id|share\/(?:doc|man|info|locale|i18n|zoneinfo|terminfo|icons|fonts))\//;
const dataExtensions: ReadonlySet<string> = new Set([
  ..."a c h o hpp ko go rs py pyc pyi rb ri rbs pl pm pod php js cjs mjs ts map".split(" "),
  ..."json html css xml md txt mo gz xz png svg vim conf crt pem".split(" "),
]);
/** With a merged /usr, a package may list `/bin/x` for the file `/usr/bin/x`, or the reverse. */
const mergedDirectory = /^(usr\/)?(?:s?bin|lib(?:32|64|x32)?)\//;
/** pip, npm and gem do not install into these directories, which Debian reserves for its packages. */
const debianDirectory =
  /^usr\/(?:lib\/python[\d.]+\/dist-packages|share\/nodejs|share\/rubygems-integration)\//;

type FileList = NonNullable<IndexedFile["owns"]>;

/** An entry in the file list of a system package. */
interface Listing {
  readonly owner: string;
  readonly checksum: string;
}

export class OwnedFilesBuilder {
  readonly #detectors: readonly Detector[];
  readonly #files = new Map<string, { hash: number; checksum: string }[]>();
  #count = 0;

  constructor(detectors: readonly Detector[]) {
    this.#detectors = detectors;
  }

  add(owner: string, listedPath: string, checksum?: Buffer): void {
    this.#count += 1;
    if (this.#count > pathsMax) throw new ScanError(`it lists more than ${pathsMax} files`);
    const path = listedPath.replace(/^\.?\//, "");
    if (dataDirectory.test(path) || dataExtensions.has(path.slice(path.lastIndexOf(".") + 1))) {
      const file = { path, size: 1024, mode: 0o644 };
      if (!this.#detectors.some((detector) => detector.wants(file))) return;
    }
    const file = { hash: ownedPathHash(path), checksum: shortChecksum(checksum) };
    this.#files.getOrInsert(owner, []).push(file);
  }

  encode(): FileList {
    return [...this.#files].map(([owner, files]) => {
      const hashes = encodeHashes(files.map(({ hash }) => hash));
      if (files.every(({ checksum }) => checksum === noChecksum)) return [owner, hashes];
      return [owner, hashes, files.map(({ checksum }) => checksum).join("")];
    });
  }
}

function encodeHashes(hashes: readonly number[]): string {
  const bytes = Buffer.alloc(hashes.length * hashBytes);
  for (const [index, hash] of hashes.entries())
    bytes.writeUIntBE(hash, index * hashBytes, hashBytes);
  return bytes.toString("base64");
}

/** Returns true if an owner would change how a file with these packages and this warning counts. */
export function canBeOwned([first]: readonly Package[], warning: string | undefined): boolean {
  return first === undefined ? warning !== undefined : !isSystemPackage(first);
}

/**
 * Sets `owner` on the packages of each file that a package of the distribution installed. The warning
 * of such a file is dropped, because the owner's advisories cover it.
 */
export function withOwners(
  files: readonly VisibleFile[],
  lists: readonly FileList[],
): VisibleFile[] {
  const owners = findOwners(files, lists);
  const lacksDebianLists =
    files.some(({ packages }) => packages[0]?.type === "deb") && lists.length === 0;
  return files.flatMap((entry) => {
    const owner = owners.get(entry);
    if (owner === undefined)
      return lacksDebianLists && debianDirectory.test(entry.file.path) ? [] : entry;
    const packages = entry.packages.map((each) => ({ ...each, owner }));
    return { ...entry, packages, warning: undefined };
  });
}

function findOwners(
  files: readonly VisibleFile[],
  lists: readonly FileList[],
): Map<VisibleFile, string> {
  const owners = new Map<VisibleFile, string>();
  const installedAt = new Map<string, number>();
  for (const { packages, addedAt } of files) {
    for (const [index, each] of packages.entries()) {
      if (!isSystemPackage(each)) break;
      installedAt.set(each.name, Math.max(installedAt.get(each.name) ?? 0, addedAt[index] ?? 0));
    }
  }
  const systemPackages = files.flatMap(({ packages }) => packages.filter(isSystemPackage));
  for (const name of thirdPartyNames(systemPackages)) installedAt.delete(name);
  const candidates = installedAt.size === 0 ? null : candidatesByHash(files);
  if (!candidates?.size) return owners;

  // This loop runs over every system file of every image that is re-matched, and few are candidates.
  const prefixes = new Set(Array.from(candidates.keys(), (hash) => prefixAt(hash, 0)));
  const listings = new Map<VisibleFile, Listing[]>();
  for (const [owner, hashes, checksums] of lists.flat()) {
    // The list of a removed package can stay behind.
    const position = installedAt.get(owner);
    if (position === undefined) continue;
    for (let offset = 0; offset < hashes.length; offset += hashChars) {
      if (!prefixes.has(prefixAt(hashes, offset))) continue;
      const entry = candidates.get(hashes.slice(offset, offset + hashChars));
      // A file from a later layer has replaced the one that the package installed.
      if (entry === undefined || entry.writtenAt > position) continue;
      const start = (offset / hashChars) * checksumChars;
      const checksum = checksums?.slice(start, start + checksumChars) ?? noChecksum;
      listings.getOrInsert(entry, []).push({ owner, checksum });
    }
  }
  for (const [entry, listed] of listings) {
    const owner = ownerOf(entry.file, listed);
    if (owner !== undefined) owners.set(entry, owner);
  }
  return owners;
}

/**
 * A file whose content differs from the recorded checksums was overwritten, and has no owner. A path can be
 * listed several times: by dpkg with and without its checksum, and by the rpms of two architectures.
 */
function ownerOf({ checksums }: IndexedFile, listings: readonly Listing[]): string | undefined {
  const checked = listings.filter(({ checksum }) => checksum !== noChecksum);
  if (checksums === undefined || checked.length === 0) return listings.at(-1)?.owner;
  return checked.findLast(({ checksum }) => checksums.includes(checksum))?.owner;
}

/** Returns the first three characters of a hash as a small integer, which needs no allocation. */
function prefixAt(hashes: string, offset: number): number {
  return (
    (hashes.charCodeAt(offset) << 16) |
    (hashes.charCodeAt(offset + 1) << 8) |
    hashes.charCodeAt(offset + 2)
  );
}

function candidatesByHash(files: readonly VisibleFile[]): Map<string, VisibleFile> {
  const hashOf = (path: string): string => encodeHashes([ownedPathHash(path)]);
  const candidates = new Map<string, VisibleFile>();
  for (const entry of files) {
    if (!canBeOwned(entry.packages, entry.warning)) continue;
    const { path } = entry.file;
    candidates.set(hashOf(path), entry);
    const merged = mergedDirectory.exec(path);
    if (merged === null) continue;
    // If both paths exist, /usr is not merged, and each file has only its own path.
    const alias = hashOf(merged[1] === undefined ? `usr/${path}` : path.slice(merged[1].length));
    if (!candidates.has(alias)) candidates.set(alias, entry);
  }
  return candidates;
}
