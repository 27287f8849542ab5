// The areas of packages/registry, which are the folders of its source.

const source = "packages/registry/src/";

/** From the lowest to the highest. An area imports only from those before it, through their index.ts. */
export const registryAreas: readonly string[] = [
  "base",
  "access",
  "content",
  "security",
  "remote",
  "delivery",
  "projects",
  "recovery",
  "operation",
];

export const entryOf = (area: string): string => `${source}${area}/index.ts`;

/** Returns null for a file that is in no folder: registry.ts, or an entry point of the package. */
function folderOf(file: string): string | null {
  const [first = "", ...rest] = file.slice(source.length).split("/");
  return rest.length === 0 ? null : first;
}

/** Returns why `from` may not import `to`, or null if it may or if either is outside the registry. */
export function orderViolation(from: string, to: string): string | null {
  if (!from.startsWith(source) || !to.startsWith(source)) return null;
  const [importer, imported] = [folderOf(from), folderOf(to)];
  const unknown = [importer, imported].find((each) => each && !registryAreas.includes(each));
  if (unknown) return `${unknown}/ is not an area: move it into one`;
  if (imported === null)
    return importer && "an area must not import a file that is above all areas";
  if (importer === imported)
    return to === entryOf(imported) ? "inside an area, import the file itself" : null;
  // The package's entry points name single files, so that a client loads no more than it uses.
  if (importer === null && from !== `${source}registry.ts`) return null;
  if (importer !== null && registryAreas.indexOf(imported) > registryAreas.indexOf(importer))
    return `${importer} must not import ${imported}, which is above it`;
  return to === entryOf(imported) ? null : `import it from ${imported}/index.ts`;
}
