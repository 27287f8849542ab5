// Lists Alpine packages from apk's database of installed packages. Each line is a letter, a colon
// and a value, and an empty line ends a package.

import { type Package, ScanError } from "../model.ts";
import type { Detector, FileNotes } from "./detector.ts";
import { numberedLines } from "./lines.ts";
import { createPackageList, MiB } from "./parsing.ts";

export const apkDetector: Detector = {
  name: "apk database",
  maxBytes: 32 * MiB,
  required: true,
  wants: ({ path }) => path === "lib/apk/db/installed" || path === "usr/lib/apk/db/installed",
  parse: async (file, content, notes) =>
    parseApkDatabase(content.read(0, file.size).toString(), notes),
};

function parseApkDatabase(text: string, notes: FileNotes): Package[] {
  const packages = createPackageList();
  const fields = new Map<string, string>();
  // `R` names a file in the directory of the last `F`, and a `Z` after it has the file's checksum. That is
  // `Q1` and SHA-1 in base64. apk 3 uses the same prefix for the start of a SHA-256.
  const endFile = () => {
    const [owner, name] = [fields.get("P"), fields.get("R")];
    const [, base64] = /^Q[12](.*)/.exec(fields.get("Z") ?? "") ?? [];
    const checksum = base64 === undefined ? undefined : Buffer.from(base64, "base64");
    if (owner && name) notes.addOwnedFile(owner, `${fields.get("F") ?? ""}/${name}`, checksum);
    fields.delete("R");
    fields.delete("Z");
  };
  const endPackage = () => {
    if (fields.size === 0) return;
    const name = fields.get("P");
    if (!name) throw new ScanError("an entry has no package name");
    endFile();
    const origin = fields.get("o");
    const checksum = fields.get("C") ?? "";
    packages.add({
      type: "apk",
      name,
      version: fields.get("V"),
      sourceName: origin === name ? undefined : origin,
      architecture: fields.get("A"),
      license: fields.get("L"),
      supplier: fields.get("m"),
      // `Q1` marks a SHA-1 checksum in base64, by which apk identifies the package's archive.
      hashes: checksum.startsWith("Q1") && {
        sha1: Buffer.from(checksum.slice(2), "base64").toString("hex"),
      },
    });
    fields.clear();
  };
  for (const [number, line] of numberedLines(text)) {
    if (line.startsWith("R:") || line.startsWith("F:")) endFile();
    if (line.trim() === "") endPackage();
    else if (/^[A-Za-z]:/.test(line)) fields.set(line.charAt(0), line.slice(2).trim());
    else throw new ScanError(`line ${number} is not a field`);
  }
  endPackage();
  return packages.toArray();
}
