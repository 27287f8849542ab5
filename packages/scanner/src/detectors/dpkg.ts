// Lists Debian packages from dpkg's status file, or from the `status.d` files of distroless images.
// The format is deb822(5).

import { type Package, ScanError } from "../model.ts";
import type { Detector } from "./detector.ts";
import { numberedLines } from "./lines.ts";
import { createPackageList, MiB, type PackageFields } from "./parsing.ts";

const statusPath = "var/lib/dpkg/status";
const fileListPath =
  /^var\/lib\/dpkg\/(?:info\/([^/:]+)(?::[^/]+)?\.(?:list|md5sums)|status\.d\/([^/]+)\.md5sums)$/;
const fieldsMax = 1_000;
/** In these states none of the package's programs are on disk. */
const removedStates = /\s(not-installed|config-files)$/;

export const dpkgDetector: Detector = {
  name: "dpkg database",
  maxBytes: 32 * MiB,
  required: true,
  wants: ({ path }) =>
    path === statusPath || (path.startsWith(`${statusPath}.d/`) && !path.endsWith(".md5sums")),
  parse: async (file, content) => parseDpkgStatus(content.read(0, file.size).toString()),
};

/**
 * dpkg lists the files of a package in `NAME[:ARCH].list`, and their checksums in `NAME[:ARCH].md5sums`.
 * Distroless images have only the checksums.
 */
export const dpkgFileListDetector: Detector = {
  name: "dpkg file list",
  maxBytes: 32 * MiB,
  required: false,
  wants: ({ path }) => path.startsWith("var/lib/dpkg/") && fileListPath.test(path),
  async parse(file, content, notes) {
    const [, listed, distroless = ""] = fileListPath.exec(file.path) ?? [];
    for (const [, line] of numberedLines(content.read(0, file.size).toString())) {
      const [prefix = "", md5] = /^([0-9a-f]{32}) [ *]?/.exec(line) ?? [];
      const checksum = md5 === undefined ? undefined : Buffer.from(md5, "hex");
      notes.addOwnedFile(listed ?? distroless, line.slice(prefix.length), checksum);
    }
    return [];
  },
};

function parseDpkgStatus(text: string): Package[] {
  const packages = createPackageList();
  const fields = new Map<string, string>();
  const endParagraph = () => {
    if (fields.size > 0 && !removedStates.test(fields.get("status") ?? "")) {
      packages.add(packageOf(fields));
    }
    fields.clear();
  };
  for (const [number, line] of numberedLines(text)) {
    if (line === "" || line === "\r") {
      endParagraph();
    } else if (!/^[ \t#]/.test(line)) {
      const colon = line.indexOf(":");
      if (colon < 1) throw new ScanError(`line ${number} is not a field`);
      const key = line.slice(0, colon).toLowerCase();
      if (key === "package" && fields.has(key)) {
        throw new ScanError(`line ${number} is a second Package field in one entry`);
      }
      fields.set(key, line.slice(colon + 1).trim());
      if (fields.size > fieldsMax) throw new ScanError(`an entry has over ${fieldsMax} fields`);
    }
  }
  endParagraph();
  return packages.toArray();
}

function packageOf(fields: ReadonlyMap<string, string>): PackageFields {
  const name = fields.get("package");
  if (!name) throw new ScanError("an entry has no Package field");
  const version = fields.get("version");
  if (!version) throw new ScanError(`the package ${name} has no Version field`);
  const architecture = fields.get("architecture");
  const source = /^([^\s(]+)\s*(?:\(([^)]+)\))?/.exec(fields.get("source") ?? "");
  const sourceName = source?.[1] ?? name;
  const sourceVersion = source?.[2]?.trim() ?? version;
  return {
    type: "deb",
    name,
    version,
    ...(sourceName !== name && { sourceName }),
    ...(sourceVersion !== version && { sourceVersion }),
    architecture,
    supplier: fields.get("maintainer"),
    hashes: { md5: fields.get("md5sum"), sha256: fields.get("sha256") },
  };
}
