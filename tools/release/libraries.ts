// Finds the libraries that the npm package needs, directly or indirectly, in the lock file.

import type { NativeComponent } from "./release.ts";

type Ranges = Readonly<Record<string, string>>;

interface LockEntry {
  /** Present if the library is installed under an alias. */
  readonly name?: string;
  readonly version?: string;
  readonly license?: string;
  readonly dependencies?: Ranges;
  readonly optionalDependencies?: Ranges;
  readonly peerDependencies?: Ranges;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

export interface LockFile {
  /** By the folder in which npm installs each. The root package's is "". */
  readonly packages: Readonly<Record<string, LockEntry>>;
}

export interface Library extends NativeComponent {
  /** True if the library is only needed by other libraries. */
  readonly isIndirect?: boolean;
  /** The purls of the libraries that it needs, if they are known. */
  readonly dependsOn?: readonly string[];
}

export function library(type: string, name: string, version: string, license = ""): Library {
  return { name, version, license, purl: `pkg:${type}/${name.replace("@", "%40")}@${version}` };
}

/** Returns each version of a library once, even if npm installs it in several folders. */
export function lockedLibraries(lock: LockFile): Library[] {
  const libraryIn = (folder: string) => {
    const { name, version = "", license } = lock.packages[folder] ?? {};
    return library("npm", name ?? folder.replace(/.*node_modules\//, ""), version, license);
  };
  const folders = new Set(foldersNeededBy(lock, ""));
  const direct = new Set([...folders].map((folder) => libraryIn(folder).purl));
  const libraries = new Map<string, Library>();
  // The loop also visits what it adds.
  for (const folder of folders) {
    const needed = foldersNeededBy(lock, folder);
    for (const each of needed) folders.add(each);
    const found = libraryIn(folder);
    const known = libraries.get(found.purl)?.dependsOn ?? [];
    const dependsOn = [...new Set([...known, ...needed.map((each) => libraryIn(each).purl)])];
    libraries.set(found.purl, { ...found, isIndirect: !direct.has(found.purl), dependsOn });
  }
  return [...libraries.values()];
}

/** npm installs optional dependencies and required peers, but no optional peers. */
function foldersNeededBy({ packages }: LockFile, folder: string): string[] {
  const entry = packages[folder] ?? {};
  const peers = Object.keys(entry.peerDependencies ?? {}).filter(
    (name) => entry.peerDependenciesMeta?.[name]?.optional !== true,
  );
  const optional = Object.keys(entry.optionalDependencies ?? {});
  return [...Object.keys(entry.dependencies ?? {}), ...peers, ...optional].flatMap((name) => {
    const found = lookUpFolders(folder)
      .map((each) => `${each}/${name}`)
      .find((path) => path in packages);
    if (found !== undefined) return [found];
    if (optional.includes(name)) return [];
    throw new Error(`package-lock.json lacks ${name}, which ${folder || "the package"} needs`);
  });
}

/** Node looks in a package's own node_modules, and then in each one above it. */
function lookUpFolders(folder: string): string[] {
  if (folder === "") return ["node_modules"];
  const parent = folder.slice(0, Math.max(0, folder.lastIndexOf("/node_modules/")));
  return [`${folder}/node_modules`, ...lookUpFolders(parent)];
}

interface Component {
  readonly "bom-ref": string;
  readonly purl?: string;
}

/** Returns CycloneDX's `dependencies`. The file `ref` depends on all but the indirect libraries. */
export function dependencyGraph(
  ref: string,
  components: readonly Component[],
  libraries: readonly Library[],
): { ref: string; dependsOn: string[] }[] {
  const refsOf = (purls: readonly string[]) =>
    components.filter(({ purl = "" }) => purls.includes(purl)).map((each) => each["bom-ref"]);
  const indirect = (purl?: string) => {
    const same = libraries.filter((each) => each.purl === purl);
    return same.length > 0 && same.every(({ isIndirect }) => isIndirect);
  };
  return [
    { ref, dependsOn: components.flatMap((each) => (indirect(each.purl) ? [] : each["bom-ref"])) },
    ...libraries.flatMap(({ purl, dependsOn }) =>
      dependsOn ? refsOf([purl]).map((ref) => ({ ref, dependsOn: refsOf(dependsOn) })) : [],
    ),
  ];
}
