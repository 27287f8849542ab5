// The document as YAML text. JSON is accepted too.

import { err, ok, type Result } from "@sampan/env";
import * as yaml from "yaml";
import { type Document, documentField } from "./document/document.ts";
import type { Path, Problem } from "./document/field.ts";
import { canonicalSigner } from "./kinds/signers.ts";
import { parseYaml } from "./yaml-values.ts";

export const documentBytesMax = 16 * 1024 * 1024;
/** The check of a document's fields ends after this many problems. */
export const problemsMax = 1000;

export interface LineProblem {
  readonly line: number;
  readonly message: string;
}

export interface ParsedDocument {
  /** Its secrets have no values yet. */
  readonly document: Document;
  /** Returns the line of the path, or of its longest part that the text has. */
  lineOf(path: Path): number;
}

/** YAML's own errors do not name these faults of text that was copied from a web page. */
const pasteFaults = [
  [/^```/gm, "remove the Markdown fence"],
  [/^[ -]*(?:\w+:)?\u00a0/gm, "replace the no-break space (U+00A0) with a space"],
] as const;

export async function parseDocument(text: string): Promise<Result<ParsedDocument, LineProblem[]>> {
  const lineAt = lineFinder(text);
  const parsed = parseYaml(text);
  if (!parsed.ok) {
    const { offset, message } = parsed.error;
    return err([...findPasteFaults(text, lineAt), { line: lineAt(offset), message }]);
  }
  const { value, offsetOf } = parsed.value;
  const invalid: Problem[] = [];
  const document = documentField.parse(value, [], {
    problems: invalid,
    omitsDefaults: false,
    problemsMax,
  });
  const problems = invalid.length > 0 ? invalid : await canonicalizeSigners(document);
  const lineOf = (path: Path) => lineAt(offsetOf(path));
  if (problems.length === 0) return ok({ document, lineOf });
  const named = (path: Path) =>
    path.filter((step) => typeof step === "string").join(".") || "the document";
  return err([
    ...findPasteFaults(text, lineAt),
    ...problems.map(({ path, message }) => ({
      line: lineOf(path),
      message: `${named(path)}: ${message}`,
    })),
  ]);
}

function findPasteFaults(text: string, lineAt: (offset: number) => number): LineProblem[] {
  const faults: LineProblem[] = [];
  for (const [form, message] of pasteFaults) {
    for (const { index } of text.matchAll(form)) {
      if (faults.push({ line: lineAt(index), message }) >= problemsMax) break;
    }
  }
  return faults;
}

function lineFinder(text: string): (offset: number) => number {
  let ends: number[] | undefined;
  return (offset) => {
    ends ??= Array.from(text.matchAll(/\r\n?|\n/g), ({ index }) => index);
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((ends[middle] as number) < offset) low = middle + 1;
      else high = middle;
    }
    return low + 1;
  };
}

/** This is not part of a signer's field, because the parsers of keys load asynchronously. */
async function canonicalizeSigners(document: Document): Promise<Problem[]> {
  const problems: Problem[] = [];
  const projects = (document.projects ?? []).map(({ signers }, at) => ({
    signers,
    path: ["projects", at],
  }));
  for (const { signers = [], path } of [{ signers: document.signers, path: [] }, ...projects]) {
    for (const [index, signer] of signers.entries()) {
      const canonical = await canonicalSigner(signer);
      if (canonical.ok) signers[index] = canonical.value;
      else problems.push({ path: [...path, "signers", index], message: canonical.error });
    }
  }
  return problems;
}

/** Characters that a terminal would interpret, or an editor would lose. */
const unsafe = /(?!\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]/gu;
const flowItemsMax = 4;

export function formatDocument(document: Document): string {
  // Helm reads YAML 1.1, in which more words need quotes.
  const tree = new yaml.Document(JSON.parse(JSON.stringify(document)), {
    compat: "yaml-1.1",
    aliasDuplicateObjects: false,
  });
  yaml.visit(tree, {
    Scalar(_, node) {
      if (String(node.value).match(unsafe)) node.type = "QUOTE_DOUBLE";
    },
    Seq(_, node) {
      node.flow = node.items.length <= flowItemsMax && node.items.every(yaml.isScalar);
    },
    Map(_, node) {
      node.flow = node.has("role") || node.has("env");
    },
  });
  return tree
    .toString({ lineWidth: 0, flowCollectionPadding: false })
    .replace(unsafe, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
