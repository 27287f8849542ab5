// Reads what an ELF file needs from the system, and rewrites the paths that are compiled into it.

export interface Linkage {
  /** The libraries that it needs, other than glibc's. */
  readonly libraries: readonly string[];
  readonly searchPaths: readonly string[];
  readonly glibcVersions: readonly string[];
}

const glibcLibrary = /^(lib(c|dl|m|pthread|resolv|rt|util)|ld-linux[\w-]*)\.so\.\d+$/;

/** The values of `e_machine`, by Node's names. */
const machines = { x64: 62, arm64: 183 };

/** Returns false for a file that is not in the ELF format. */
export function isForAnotherProcessor(content: Buffer, arch: keyof typeof machines): boolean {
  const isElf = content.length >= 20 && content.toString("latin1", 0, 4) === "\x7fELF";
  return isElf && content.readUInt16LE(18) !== machines[arch];
}

/** Parses the output of `readelf --dynamic --version-info`. */
export function parseLinkage(text: string): Linkage {
  const all = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, found = ""]) => found);
  return {
    libraries: all(/\(NEEDED\).*\[(.*)\]/g).filter((name) => !glibcLibrary.test(name)),
    searchPaths: all(/\(R(?:UN)?PATH\).*\[(.*)\]/g).flatMap((list) => list.split(":")),
    glibcVersions: all(/Name: GLIBC_(\S+) +Flags/g),
  };
}

/** Lists why a file would not run from any folder with only this glibc and the shipped libraries. */
export function linkageProblems(
  linkage: Linkage,
  glibc: string,
  shipped: readonly string[],
): string[] {
  // A name such as ABI_DT_RELR sorts after every number.
  const isNewer = (version: string) => version.localeCompare(glibc, "en", { numeric: true }) > 0;
  return [
    ...linkage.glibcVersions.filter(isNewer).map((version) => `needs glibc ${version}`),
    ...linkage.libraries.filter((name) => !shipped.includes(name)).map((name) => `needs ${name}`),
    ...linkage.searchPaths
      .filter((path) => !path.startsWith("$ORIGIN"))
      .map((path) => `searches "${path}"`),
  ];
}

/** Replaces text in the C strings of a binary, in place. NUL bytes fill the rest of each string. */
export function replaceInStrings(binary: Buffer, from: string, shorter: string): void {
  for (let start = binary.indexOf(from); start !== -1; start = binary.indexOf(from, start + 1)) {
    const string = binary.subarray(start, binary.indexOf(0, start));
    const replaced = string.toString().replaceAll(from, shorter);
    string.fill(0).write(replaced);
  }
}
