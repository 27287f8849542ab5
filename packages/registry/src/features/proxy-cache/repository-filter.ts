// The repository filter of a proxy cache project: a doublestar pattern or a regular expression that
// the whole upstream name must match.

import { isDeepStrictEqual } from "node:util";
import { setFlagsFromString } from "node:v8";
import { err, errorMessage, ok, type Result } from "@sampan/env";
import { matchesPattern, parsePattern, patternCharsMax } from "../../core/doublestar.ts";
import { doublestarProblem } from "../../core/pattern-check.ts";
import type { ProjectMetadata } from "../projects/projects.store.ts";

export type RepositoryFilter = (name: string) => boolean;

/** Without a pattern, every name matches. The error is a message for the user. */
export function parseRepositoryFilter(metadata: ProjectMetadata): Result<RepositoryFilter, string> {
  const { text, kind } = filterOf(metadata);
  if (kind !== "doublestar" && kind !== "regex") {
    return err('metadata proxy_cache_filter_kind must be "doublestar" or "regex"');
  }
  if (text === "") return ok(() => true);
  const filter = kind === "regex" ? parseRegex(text) : parseDoublestar(text);
  return filter.ok ? filter : err(`invalid proxy_cache_filter_pattern: ${filter.error}`);
}

function filterOf(metadata: ProjectMetadata): { readonly text: string; readonly kind: string } {
  const text = (metadata["proxy_cache_filter_pattern"] ?? "").trim();
  return { text, kind: metadata["proxy_cache_filter_kind"] || "doublestar" };
}

/**
 * Returns why the change of a project's metadata is refused, or null. A stored filter is not judged
 * again: it deletes nothing, and its sound alternatives must keep serving pulls.
 */
export function filterChangeProblem(
  before: ProjectMetadata,
  change: ProjectMetadata,
): string | null {
  const after = { ...before, ...change };
  const { text, kind } = filterOf(after);
  const isNew = text !== "" && !isDeepStrictEqual(filterOf(before), { text, kind });
  const parsed = parseRepositoryFilter(after);
  if (!parsed.ok) return parsed.error;
  if (!isNew) return null;
  const problem =
    kind === "regex" ? regexProblem(text) : doublestarProblem(text, { kind: "repository" });
  return problem === null ? null : `invalid proxy_cache_filter_pattern: ${problem}`;
}

/** Finds the common ways in which an expression, or one of its alternatives, matches no name. */
function regexProblem(text: string): string | null {
  const named = `the regular expression "${text}"`;
  // Each class, escape of a class and count becomes one letter, and each group a plain one.
  const plain = text
    .replace(/\\[dDwWSbB]|\\x\w\w|\\u\w{4}|\[(?:\\.|[^\]])*\]|\{\d+,?\d*\}/g, "x")
    .replace(/\(\?(?::|<\w+>)/g, "(");
  if (/\/\*(?:$|[|)])/.test(plain)) {
    return `in ${named}, /* matches only slashes; use "${text.replaceAll("/*", "/.*")}"`;
  }
  if (/^\^?\/(?![?*])|\/\$?$/.test(plain)) {
    return `${named} can match no repository: a whole name neither starts nor ends with a slash`;
  }
  const [foreign] = /[^a-z\d._/\\^$|()*+?-]/u.exec(plain) ?? [];
  if (foreign === undefined) return null;
  return `${named} has "${foreign}", but a repository has only a-z, 0-9, ".", "_", "-" and "/"`;
}

function parseDoublestar(text: string): Result<RepositoryFilter, string> {
  const pattern = parsePattern(text);
  return pattern.ok ? ok((name) => matchesPattern(pattern.value, name)) : pattern;
}

/**
 * Uses V8's linear-time engine (the `l` flag), because backtracking on a user's pattern could block
 * the process. Like Go's engine in Harbor, it rejects backreferences and lookahead.
 */
function parseRegex(text: string): Result<RepositoryFilter, string> {
  if (text.length > patternCharsMax) {
    return err(`a pattern must have at most ${patternCharsMax} characters`);
  }
  // JavaScript would accept these with another meaning.
  if (/\[:\^?[a-z]+:\]|\\[AzpPQ]/.test(text)) {
    return err("POSIX classes and the escapes \\A, \\z, \\p and \\Q are not supported");
  }
  // This only makes the flag available. Other expressions in the process keep the default engine.
  setFlagsFromString("--enable-experimental-regexp-engine");
  try {
    // Compiling the pattern alone first rejects one such as `a)|(b`, which would escape the anchors.
    const regex = new RegExp(`^(?:${new RegExp(text).source})$`, linearFlag);
    return ok((name) => regex.test(name));
  } catch (error) {
    return err(errorMessage(error));
  }
}

const linearFlag: string = "l";
