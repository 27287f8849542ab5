// Packages and findings in a form that does not depend on the scanner that reported them.

import { PackageURL } from "packageurl-js";

export interface Listed {
  /** The package URL type. */
  readonly type: string;
  readonly name: string;
  readonly version: string;
  /** The file that it was found in, with no leading slash. Empty if the scanner does not say. */
  readonly path: string;
  /** The system package that installed the file. Only Sampan says. */
  readonly owner?: string | undefined;
}

export interface Found extends Listed {
  /** All ids of one vulnerability. */
  readonly ids: readonly string[];
}

export function listedOf(purl: string, path = ""): Listed {
  const { type, namespace, name, version, qualifiers } = PackageURL.fromString(purl);
  const fullName =
    namespace && type !== "deb" ? `${namespace}${type === "maven" ? ":" : "/"}${name}` : name;
  const epoch = qualifiers?.["epoch"] === undefined ? "" : `${qualifiers["epoch"]}:`;
  return {
    type,
    name: fullName,
    version: `${epoch}${version ?? ""}`,
    path: path.replace(/^\//, ""),
  };
}

/** Returns `type name version`, the same for all spellings of a package. */
export function keyOf({ type, name, version }: Listed): string {
  if (type === "pypi") return `pypi ${name.toLowerCase().replace(/[-_.]+/g, "-")} ${version}`;
  if (type === "golang")
    return `golang ${name.toLowerCase()} ${version.replace(/^(go|v)?(?=\d)/, "v")}`;
  return `${type} ${name} ${version}`;
}
