// Writes the entries of index.yaml. Helm rejects a whole index for one unknown field or wrong type, and a
// chart's metadata is whatever a client pushed, so only known fields of the right type are copied.

import { chartNameOf, urlOf } from "./chart.core.ts";

/** Returns the part of a value that has the shape, or undefined. */
type Shape = (value: unknown) => unknown;

/** YAML has no unpaired surrogates. */
const text: Shape = (value) => (typeof value === "string" ? value.toWellFormed() : undefined);
const flag: Shape = (value) => (typeof value === "boolean" ? value : undefined);

function listOf(item: Shape): Shape {
  return (value) => (Array.isArray(value) ? value.flatMap((each) => item(each) ?? []) : undefined);
}

function mappingOf(shapeOf: (key: string) => Shape | null | undefined) {
  return (value: unknown) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
    const fields = Object.entries(value).map(([key, each]) => [key, shapeOf(key)?.(each)] as const);
    return Object.fromEntries(fields.filter(([, each]) => each !== undefined));
  };
}

function objectOf(shapes: Readonly<Record<string, Shape>>) {
  return mappingOf((key) => (Object.hasOwn(shapes, key) ? shapes[key] : null));
}

const metadata = objectOf({
  apiVersion: text,
  appVersion: text,
  kubeVersion: text,
  description: text,
  type: text,
  home: text,
  icon: text,
  deprecated: flag,
  keywords: listOf(text),
  sources: listOf(text),
  maintainers: listOf(objectOf({ name: text, email: text, url: text })),
  dependencies: listOf(
    objectOf({
      name: text,
      version: text,
      repository: text,
      condition: text,
      alias: text,
      tags: listOf(text),
    }),
  ),
  // YAML limits the length of a key, and gives `<<` a meaning.
  annotations: mappingOf((key) => (/^[\w./ -]{1,512}$/.test(key) ? text : null)),
});

/** JSON is YAML, except for the characters that YAML forbids or reads as line breaks. */
export function yamlOf(value: unknown): string {
  return JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function linesOf(fields: object): string {
  return Object.entries(fields)
    .map(([key, value]) => `    ${key}: ${yamlOf(value)}\n`)
    .join("");
}

/** Returns the lines of an entry that depend only on the chart's manifest. */
export function contentLines(config: unknown, archiveDigest: string): string {
  const [algorithm, digest] = archiveDigest.split(":");
  return linesOf({ ...(algorithm === "sha256" && { digest }), ...metadata(config) });
}

/** Returns the first lines of an entry. `path` is relative to the index. */
export function tagLines(path: string, version: string, created: string): string {
  const urls = [urlOf(path, version)];
  return `  - name: ${yamlOf(chartNameOf(path))}\n${linesOf({ version, created, urls })}`;
}
