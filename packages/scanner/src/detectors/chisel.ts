// Lists the packages of a chiselled Ubuntu image from Chisel's manifest, which is one JSON object on
// each line, compressed with zstd.
//
// Ubuntu's advisories name source packages, and the manifest does not. So the sources of the usual
// packages are listed here, and any other package gives a warning.

import { errorMessage } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import { ByteReader, decompressZstd } from "@sampan/oci/layers";
import { ScanError } from "../model.ts";
import type { Detector } from "./detector.ts";
import { numberedLines } from "./lines.ts";
import { createPackageList, hasName, MiB, parseJson } from "./parsing.ts";

const expandedBytesMax = 32 * MiB;
const namesShownMax = 10;
/** `$1` is a group of the pattern, and `MAJOR` is the first number of the package's version. */
const sources: readonly (readonly [binary: RegExp, source: string])[] = [
  [
    /^(base-files|base-passwd|bash|ca-certificates|coreutils|dash|media-types|netbase|openssl|tzdata)$/,
    "$1",
  ],
  [/^libc(?:6|-bin)$/, "glibc"],
  [/^libssl[\d.]+(?:t64)?$/, "openssl"],
  [/^zlib1g$/, "zlib"],
  [/^libicu\d+$/, "icu"],
  [/^(?:libgcc-s1|libstdc\+\+6|libgomp1|libatomic1|gcc-\d+-base)$/, "gcc-MAJOR"],
  [/^(?:lib)?(python3\.\d+)(?:-minimal|-stdlib)?$/, "$1"],
  [/^(openjdk-\d+)-j(?:re|dk)(?:-headless)?$/, "$1"],
];

export const chiselDetector: Detector = {
  name: "Chisel manifest",
  maxBytes: 8 * MiB,
  required: false,
  wants: (file) => hasName(file, "chisel/manifest.wall"),
  async parse(file, content, notes) {
    const list = createPackageList();
    const unknown: string[] = [];
    const contents: (readonly [owner: string, path: string])[] = [];
    const checksums = new Map<string, Buffer>();
    for (const [number, line] of numberedLines(await expand(content.read(0, file.size)))) {
      if (line.trim() === "") continue;
      const entry = parseJson(line);
      if (!isObject(entry)) throw new ScanError(`line ${number} is not an object`);
      const { kind, name, version, arch, sha256, slice, path } = entry;
      if (kind === "content" && typeof slice === "string" && typeof path === "string") {
        // A slice is named PACKAGE_SLICE.
        contents.push([slice.split("_", 1).join(), path]);
      } else if (kind === "path" && typeof path === "string") {
        // A slice's script may have changed the file after it was unpacked.
        const checksum = entry["final_sha256"] ?? sha256;
        if (typeof checksum === "string") checksums.set(path, Buffer.from(checksum, "hex"));
      } else if (kind === "package") {
        if (typeof name !== "string" || typeof version !== "string") {
          throw new ScanError(`the package in line ${number} has no name or no version`);
        }
        const source = sourceOf(name, version);
        const sourceName = source === name ? undefined : source;
        list.add({
          type: "deb",
          name,
          version,
          sourceName,
          architecture: arch,
          hashes: { sha256 },
        });
        if (source === undefined) unknown.push(name);
      }
    }
    for (const [owner, path] of contents) notes.addOwnedFile(owner, path, checksums.get(path));
    if (unknown.length > 0) {
      const further = unknown.splice(namesShownMax).length;
      const names = unknown.join(", ") + (further > 0 ? ` and ${further} more` : "");
      notes.warn(
        `/${file.path} does not name the source packages of ${names}, so their advisories may be missed`,
      );
    }
    return list.toArray();
  },
};

function sourceOf(name: string, version: string): string | undefined {
  const [binary, source] = sources.find(([pattern]) => pattern.test(name)) ?? [];
  if (binary === undefined || source === undefined) return undefined;
  return name.replace(binary, source).replace("MAJOR", String(Number.parseInt(version, 10)));
}

async function expand(compressed: Buffer): Promise<string> {
  async function* input(): AsyncGenerator<Buffer> {
    yield compressed;
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of decompressZstd(new ByteReader(input()))) {
      bytes += chunk.length;
      if (bytes > expandedBytesMax)
        throw new Error(`it expands to more than ${expandedBytesMax} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw new ScanError(errorMessage(error));
  }
  return Buffer.concat(chunks).toString();
}
