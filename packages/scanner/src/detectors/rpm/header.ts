// Parses an rpm header as the package databases store it: the number of index entries, the length
// of the data, the index and the data.

import { ScanError } from "../../model.ts";
import type { FileNotes } from "../detector.ts";
import { MiB, type PackageFields } from "../parsing.ts";

export const maxHeaderBytes = 64 * MiB;

const tags = {
  md5: 261,
  name: 1000,
  version: 1001,
  release: 1002,
  epoch: 1003,
  vendor: 1011,
  license: 1014,
  packager: 1015,
  architecture: 1022,
  fileDigests: 1035,
  sourceRpm: 1044,
  directoryIndexes: 1116,
  baseNames: 1117,
  directoryNames: 1118,
  fileDigestAlgorithm: 5011,
  modularityLabel: 5096,
} as const;
/** OpenPGP's numbers for MD5, SHA-1 and SHA-256. A header that names no algorithm uses MD5. */
const knownDigestAlgorithms = [1, 2, 8];
const entryBytes = 16;
/** rpm's own limit. */
const maxEntries = 0xffff;
const maxFiles = 1_000_000;

export function parseHeader(header: Buffer, notes: FileNotes): PackageFields {
  const damaged = (reason: string) => new ScanError(`a package header is damaged: ${reason}`);
  if (header.length < 8) throw damaged("it is truncated");
  const entries = header.readUInt32BE(0);
  const dataStart = 8 + entries * entryBytes;
  const dataEnd = dataStart + header.readUInt32BE(4);
  if (entries > maxEntries || dataEnd > header.length) throw damaged("it is truncated");
  const data = header.subarray(dataStart, dataEnd);

  const offsets = new Map<number, number>();
  const counts = new Map<number, number>();
  for (let entry = 8; entry < dataStart; entry += entryBytes) {
    offsets.set(header.readUInt32BE(entry), header.readUInt32BE(entry + 8));
    counts.set(header.readUInt32BE(entry), header.readUInt32BE(entry + 12));
  }
  const text = (tag: number) => {
    const start = offsets.get(tag);
    if (start === undefined) return undefined;
    const end = data.indexOf(0, start);
    if (end < 0) throw damaged(`tag ${tag} is outside its data`);
    return data.toString("utf8", start, end);
  };
  function* texts(tag: number): Generator<string> {
    let start = offsets.get(tag) ?? 0;
    const count = counts.get(tag) ?? 0;
    if (count > maxFiles) throw damaged(`it lists more than ${maxFiles} files`);
    for (let index = 0; index < count; index++) {
      const end = data.indexOf(0, start);
      if (end < 0) throw damaged(`tag ${tag} is outside its data`);
      yield data.toString("utf8", start, end);
      start = end + 1;
    }
  }
  const integer = (tag: number, what: string) => {
    const start = offsets.get(tag);
    if (start === undefined) return undefined;
    if (start + 4 > data.length) throw damaged(`${what} is outside its data`);
    return data.readUInt32BE(start);
  };

  const name = text(tags.name);
  const version = text(tags.version);
  const release = text(tags.release);
  if (!name || !version || !release) throw damaged("it has no name, version or release");
  const epoch = integer(tags.epoch, "the epoch") ?? 0;

  const directories = [...texts(tags.directoryNames)];
  const algorithm = integer(tags.fileDigestAlgorithm, "the digest algorithm") ?? 1;
  const digests = knownDigestAlgorithms.includes(algorithm) ? texts(tags.fileDigests) : null;
  let indexOffset = offsets.get(tags.directoryIndexes) ?? data.length;
  for (const baseName of texts(tags.baseNames)) {
    if (indexOffset + 4 > data.length) throw damaged("the file list is outside its data");
    const directory = directories[data.readUInt32BE(indexOffset)];
    // A directory, a link and a file that the package only reserves have an empty digest.
    const checksum = Buffer.from(digests?.next().value ?? "", "hex");
    if (directory !== undefined) notes.addOwnedFile(name, directory + baseName, checksum);
    indexOffset += 4;
  }

  const md5Offset = offsets.get(tags.md5) ?? data.length;
  return {
    ...rpmIdentity(name, epoch, `${version}-${release}`, text(tags.sourceRpm) ?? ""),
    architecture: text(tags.architecture),
    module: text(tags.modularityLabel),
    license: text(tags.license),
    supplier: text(tags.vendor) ?? text(tags.packager),
    hashes: { md5: data.toString("hex", md5Offset, md5Offset + 16) },
  };
}

/** Returns the names and versions of a package and of its source package. */
export function rpmIdentity(
  name: string,
  epoch: number,
  versionAndRelease: string,
  sourceRpm: string,
): PackageFields {
  const prefix = epoch === 0 ? "" : `${epoch}:`;
  const version = prefix + versionAndRelease;
  // The source's file name, NAME-VERSION-RELEASE.src.rpm, has no epoch, so the package's is used.
  const source = /^(.+)-([^-]+-[^-]+)\.(?:no)?src\.rpm$/.exec(sourceRpm.slice(0, 1024));
  const sourceName = source?.[1] ?? name;
  const sourceVersion = source === null ? version : `${prefix}${source[2]}`;
  return {
    type: "rpm",
    name,
    version,
    sourceName: sourceName === name ? undefined : sourceName,
    sourceVersion: sourceVersion === version ? undefined : sourceVersion,
  };
}

/** Call this before reading a header whose length the database states. */
export function checkHeaderLength(length: number): void {
  if (length > maxHeaderBytes) throw new ScanError("a package header exceeds 64 MiB");
}
