// Reads the package list of an SPDX document. Anyone who can push can attach a document, so no field
// is assumed to exist or to have the right type.

export interface SbomPackage {
  readonly index: number;
  readonly name: string;
  readonly version: string;
  /** The type in the package URL, such as `deb` or `npm`, or `os` for the distribution. */
  readonly type: string;
  readonly license: string;
  readonly supplier: string;
  /** Such as `sha256:4f2a…`. */
  readonly checksum: string;
  /** The fields that the scanner inferred: `name`, `version` or both. */
  readonly guessed: readonly string[];
  /** The name of the package that contains this one. */
  readonly owner: string;
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}

function textOf(value: unknown, name: string): string {
  const field = fieldOf(value, name);
  return typeof field === "string" && field !== "NOASSERTION" ? field : "";
}

function listOf(value: unknown, name: string): readonly unknown[] {
  const field = fieldOf(value, name);
  return Array.isArray(field) ? field : [];
}

function typeOf(entry: unknown): string {
  if (/^OPERATING.SYSTEM$/.test(textOf(entry, "primaryPackagePurpose"))) return "os";
  for (const reference of listOf(entry, "externalRefs")) {
    const type = /^pkg:([^/]+)\//.exec(textOf(reference, "referenceLocator"))?.[1];
    if (type !== undefined) return type;
  }
  return "";
}

function checksumOf(entry: unknown): string {
  const last = listOf(entry, "checksums").at(-1);
  const value = textOf(last, "checksumValue");
  return value && `${textOf(last, "algorithm").toLowerCase()}:${value}`;
}

function namesById(entries: readonly unknown[], idField: string): Map<string, string> {
  return new Map(entries.map((entry) => [textOf(entry, idField), textOf(entry, "name")]));
}

/** Leaves out the entry for the image itself. */
export function packagesOf(document: unknown): SbomPackage[] {
  const entries = listOf(document, "packages").filter(
    (entry) =>
      textOf(entry, "name") !== "" && textOf(entry, "primaryPackagePurpose") !== "CONTAINER",
  );
  const licenseNames = namesById(listOf(document, "hasExtractedLicensingInfos"), "licenseId");
  const packageNames = namesById(
    entries.filter((entry) => typeOf(entry) !== "os"),
    "SPDXID",
  );
  const owners = new Map<string, string>();
  for (const relationship of listOf(document, "relationships")) {
    const owner = packageNames.get(textOf(relationship, "spdxElementId"));
    if (owner === undefined || textOf(relationship, "relationshipType") !== "CONTAINS") continue;
    owners.set(textOf(relationship, "relatedSpdxElement"), owner);
  }
  return entries.map((entry, index) => {
    const license =
      textOf(entry, "licenseDeclared") ||
      textOf(entry, "licenseConcluded") ||
      textOf(entry, "licenseComments").replace(/^The package declares: /, "");
    return {
      index,
      name: textOf(entry, "name"),
      version: textOf(entry, "versionInfo"),
      type: typeOf(entry),
      license: license.replace(/LicenseRef-[\w.-]+/g, (id) => licenseNames.get(id) || id),
      supplier: textOf(entry, "supplier").replace(/^(?:Person|Organization): /, ""),
      checksum: checksumOf(entry),
      guessed: /^Guessed: (.*)$/m.exec(textOf(entry, "comment"))?.[1]?.split(", ") ?? [],
      owner: owners.get(textOf(entry, "SPDXID")) ?? "",
    };
  });
}

/** Returns the document's comment, in which the built-in scanner lists the files that it skipped. */
export function commentOf(document: unknown): string {
  return textOf(document, "comment");
}
