// The document as YAML text. JSON is accepted too.

import { err, errorMessage, ok, type Result } from "@sampan/env";
import * as yaml from "yaml";
import { type Document, documentField } from "./document/document.ts";
import type { Path, Problem } from "./document/field.ts";
import { canonicalSigner } from "./kinds/signers.ts";

export const documentBytesMax = 16 * 1024 * 1024;
const aliasesMax = 10_000;
const needsQuotes = "put quotes around a value that starts with * ! & @ or %";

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
  [/^```/, "remove the Markdown fence"],
  [/^[ -]*(?:\w+:)?\u00a0/, "replace the no-break space (U+00A0) with a space"],
] as const;

export async function parseDocument(text: string): ReturnType<typeof parseYaml> {
  const parsed = await parseYaml(text);
  if (parsed.ok) return parsed;
  const faults = text
    .split("\n")
    .flatMap((each, index) =>
      pasteFaults.flatMap(([form, message]) =>
        form.test(each) ? { line: index + 1, message } : [],
      ),
    );
  return err([...faults, ...parsed.error]);
}

async function parseYaml(text: string): Promise<Result<ParsedDocument, LineProblem[]>> {
  const lineCounter = new yaml.LineCounter();
  const lineAt = (offset = 0) => Math.max(1, lineCounter.linePos(offset).line);
  const fail = (offset: number | undefined, message: string) =>
    err([{ line: lineAt(offset), message }]);
  // A pretty error would quote the line, which may hold a misplaced secret.
  const options = { lineCounter, prettyErrors: false, merge: true, logLevel: "error" } as const;
  const [tree, second] = yaml
    .parseAllDocuments(text, options)
    .filter(
      ({ contents, errors }) =>
        errors.length > 0 || !yaml.isScalar(contents) || contents.value !== null,
    );
  if (tree === undefined) return fail(0, "the document is empty");
  if (second !== undefined) return fail(second.range[0], "a file can have only one YAML document");
  const [error] = [...tree.errors, ...tree.warnings];
  if (error !== undefined)
    return fail(
      error.pos[0],
      /ALIAS|TAG|SCALAR_START/.test(error.code) ? needsQuotes : error.message,
    );
  const dangling = keepScalarsAsText(tree);
  if (dangling !== undefined) return fail(dangling.range?.[0], needsQuotes);
  let value: unknown;
  try {
    value = tree.toJS({ maxAliasCount: aliasesMax });
  } catch (thrown) {
    return fail(0, errorMessage(thrown));
  }

  const problems: Problem[] = [];
  const document = documentField.parse(value, [], { problems, omitsDefaults: false });
  if (problems.length === 0) problems.push(...(await canonicalizeSigners(document)));
  const lineOf = (path: Path) => lineAt(offsetOf(tree.contents, path));
  if (problems.length === 0) return ok({ document, lineOf });
  const named = (path: Path) =>
    path.filter((step) => typeof step === "string").join(".") || "the document";
  return err(
    problems.map(({ path, message }) => ({
      line: lineOf(path),
      message: `${named(path)}: ${message}`,
    })),
  );
}

/** Returns the first alias that has no anchor. */
function keepScalarsAsText(tree: yaml.Document): yaml.Alias | undefined {
  const anchors = new Set<string | undefined>();
  let dangling: yaml.Alias | undefined;
  yaml.visit(tree, {
    Alias(_, node) {
      if (!anchors.has(node.source)) dangling ??= node;
    },
    Value(_, node) {
      anchors.add(node.anchor);
      if (yaml.isScalar(node) && node.value !== null && typeof node.value !== "symbol")
        node.value = node.source;
    },
  });
  return dangling;
}

function offsetOf(node: unknown, [step, ...rest]: Path): number | undefined {
  if (step === undefined) return undefined;
  const pair = yaml.isMap(node) ? node.items.find(({ key }) => String(key) === step) : undefined;
  const item = yaml.isSeq(node) ? node.items[Number(step)] : undefined;
  const start = pair?.key ?? item;
  return offsetOf(pair?.value ?? item, rest) ?? (yaml.isNode(start) ? start.range?.[0] : undefined);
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
  const tree = new yaml.Document(JSON.parse(JSON.stringify(document)), { compat: "yaml-1.1" });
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
