// Parses harbor.yml into its values by dotted name, such as `https.port`.

import { IoError } from "@sampan/env";
import { LineCounter, parseAllDocuments } from "yaml";

const charsMax = 1024 * 1024;
const depthMax = 4;

/** Values stay text, and empty ones are left out. No error quotes the file, which holds secrets. */
export function parseValues(given: string): Map<string, string> {
  if (given.length > charsMax) throw invalid("it is larger than 1 MiB");
  const text = given.replace(/^\uFEFF/, "").replace(/\r\n?/g, "\n");
  // YAML reads such a space as part of the name, which would silently move the value.
  const spaced = text
    .split("\n")
    .findIndex((line) => /^ *(?:\w+:?)?[\u00a0\u2007\u202f]/.test(line));
  if (spaced !== -1) throw invalid(`line ${spaced + 1} has a no-break space; use a normal space`);
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, {
    lineCounter,
    schema: "failsafe",
    customTags: ["null"],
    merge: true,
    logLevel: "error",
    // As in Harbor's installer, the last of two equal names applies.
    uniqueKeys: false,
  });
  const values = new Map<string, string>();
  for (const document of documents) {
    const [error] = document.errors;
    if (error !== undefined) {
      const reason = error.code.toLowerCase().replaceAll("_", " ");
      throw invalid(`line ${lineCounter.linePos(error.pos[0]).line} is not valid YAML (${reason})`);
    }
    let found: [string, string][];
    try {
      found = flatten(document.toJS(), []);
    } catch {
      throw invalid("it has an undefined alias, or too many; quote a value that starts with *");
    }
    if (found.length > 0 && values.size > 0) throw invalid("it has a second YAML document");
    for (const [name, value] of found) values.set(name, value);
  }
  if (!values.has("hostname") && !values.has("external_url")) {
    throw invalid(
      "it has no hostname; give the file of Harbor's installer, not the chart's values",
    );
  }
  return values;
}

/** `parents` stops an alias that refers to a mapping around it. */
function flatten(value: unknown, path: string[], parents: unknown[] = []): [string, string][] {
  if (value === null || value === "" || parents.includes(value)) return [];
  if (typeof value !== "object") return [[path.join("."), String(value).trim()]];
  if (Array.isArray(value) || path.length === depthMax) return [[path.join("."), "[…]"]];
  return Object.entries(value).flatMap(([name, each]) =>
    flatten(each, [...path, name], [...parents, value]),
  );
}

function invalid(reason: string): IoError {
  return new IoError("invalid", `cannot translate harbor.yml: ${reason}`);
}
