// The repository filter of a proxy cache project: a doublestar pattern or a regular expression that
// the whole upstream name must match.

import { isDeepStrictEqual } from "node:util";
import { setFlagsFromString } from "node:v8";
import { err, ok, type Result } from "@sampan/env";
import { matchesPattern, parsePattern } from "../../core/doublestar.ts";
import { doublestarProblem } from "../../core/pattern-check.ts";
import { compileRegex } from "../../core/re2.ts";
import { projectSetting } from "../../schema/project-settings.ts";
import type { ProjectMetadata } from "./projects.store.ts";

export type RepositoryFilter = (name: string) => boolean;

const regexCharsMax = 1_024;
const linearFlag: string = "l";
/** The author of such an expression knows Go's syntax, so it is taken as it is written. */
const startsWithFlags = /^\(\?[a-zA-Z-]+\)/;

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
  const text = projectSetting(metadata, "proxy_cache_filter_pattern").trim();
  return { text, kind: projectSetting(metadata, "proxy_cache_filter_kind") };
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
  const regex = compileRegex(text);
  if (!regex.ok) return regex.error.message;
  if (startsWithFlags.test(text)) return null;
  const named = `the regular expression "${text}"`;
  if (isLegacy(text)) return `${named} is ambiguous; start it with (?s) to use Go's syntax`;
  // Each class, escape of a class and count becomes one letter, and each group a plain one.
  const plain = text
    .replace(/\\[pP](?:\{[^}]*\}|\w)|\\[dDwWSbB]|\\x\w\w|\{\d+,?\d*\}/g, "x")
    .replace(/\[(?:\[:\^?\w+:\]|\\.|[^\]])*\]/g, "x")
    .replace(/\\[AzQE]|\(\?[a-zA-Z-]+\)/g, "")
    .replace(/\(\?(?:[a-zA-Z-]*:|P?<\w+>)/g, "(");
  if (/\/\*(?:$|[|)])/.test(plain)) {
    return `in ${named}, /* matches only slashes; use "${text.replaceAll("/*", "/.*")}"`;
  }
  if (/^\^?\/(?![?*])|\/\$?$/.test(plain)) {
    return `${named} can match no repository: a whole name neither starts nor ends with a slash`;
  }
  const [foreign] =
    /[^a-z\d._/\\^$|()*+?-]/u.exec(/\(\?\w*i/.test(text) ? plain.toLowerCase() : plain) ?? [];
  if (foreign === undefined) return null;
  return `${named} has "${foreign}", but a repository has only a-z, 0-9, ".", "_", "-" and "/"`;
}

function parseDoublestar(text: string): Result<RepositoryFilter, string> {
  const pattern = parsePattern(text);
  return pattern.ok ? ok((name) => matchesPattern(pattern.value, name)) : pattern;
}

function parseRegex(text: string): Result<RepositoryFilter, string> {
  if (text.length > regexCharsMax) {
    return err(`a regular expression must have at most ${regexCharsMax} characters`);
  }
  const regex = compileRegex(text);
  const legacy = regex.ok && !isLegacy(text) ? null : parseLegacyRegex(text);
  if (legacy !== null) return ok(legacy);
  return regex.ok ? ok(regex.value.matches) : err(regex.error.message);
}

/** Returns true if release 0.3 accepted the expression, and gave it another meaning than RE2 does. */
function isLegacy(text: string): boolean {
  return /\[\^?\]|\\a|\\x\{/.test(text) && parseLegacyRegex(text) !== null;
}

/** Up to release 0.3, a filter ran on V8's linear-time engine. Returns null for what that refused. */
function parseLegacyRegex(text: string): RepositoryFilter | null {
  if (/\[:\^?[a-z]+:\]|\\[AzpPQ]/.test(text)) return null;
  // This only makes the flag available. Other expressions in the process keep the default engine.
  setFlagsFromString("--enable-experimental-regexp-engine");
  try {
    // Compiling the pattern alone first rejects one such as `a)|(b`, which would escape the anchors.
    const regex = new RegExp(`^(?:${new RegExp(text).source})$`, linearFlag);
    return (name) => regex.test(name);
  } catch {
    return null;
  }
}
