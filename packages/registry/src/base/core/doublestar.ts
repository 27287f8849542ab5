// The doublestar patterns of Harbor's rules (bmatcuk/doublestar 1.3). `*` matches any part of one
// path component, `?` one character, `[a-z]` and `[^a-z]` a class, and `{one,two}` alternatives.
// `\` escapes the next character. `**` as a whole component matches any number of components.
//
// Patterns are user input and run on every push, so the matcher does not backtrack: its cost is at
// most the pattern's length times the name's.

import type { Result } from "@sampan/env";

/** A pattern matches if any of its alternatives does. */
export interface Pattern {
  readonly alternatives: readonly (readonly Term[])[];
}

export type Term =
  | { readonly type: "character"; readonly character: string }
  /** `?` is a negated empty class. */
  | {
      readonly type: "class";
      readonly ranges: readonly CharacterRange[];
      readonly negated: boolean;
    }
  | { readonly type: "star" }
  /** Zero or more whole components, each followed by its slash. */
  | { readonly type: "components" }
  | { readonly type: "rest" };

interface CharacterRange {
  readonly low: string;
  readonly high: string;
}

const ok = <Value>(value: Value) => ({ ok: true, value }) as const;
/** The error is a message for the pattern's author. */
const err = (error: string) => ({ ok: false, error }) as const;

export const patternCharsMax = 255;
/** The limit on the alternatives of all braces combined. */
const alternativesMax = 64;
/**
 * The limit on the expanded length, which is matched against every tag that is pushed or listed.
 */
const expandedCharsMax = 2 * patternCharsMax;

export function parsePattern(text: string): Result<Pattern, string> {
  if (text.length > patternCharsMax)
    return err(`a pattern must have at most ${patternCharsMax} characters`);
  const expanded = expandBraces(text);
  if (!expanded.ok) return expanded;
  const alternatives: Term[][] = [];
  for (const alternative of expanded.value) {
    const terms = parseTerms(alternative);
    if (!terms.ok) return terms;
    alternatives.push(terms.value);
  }
  return ok({ alternatives });
}

/** Expands `{one,two}`, including nested braces. */
export function expandBraces(
  text: string,
  limits = { alternativesMax, charsMax: expandedCharsMax },
): Result<string[], string> {
  const done: string[] = [];
  const open = [text];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const braces = findBraces(next);
    if (braces === "open") return err("the pattern has an unclosed {");
    if (braces === null) {
      done.push(next);
    } else {
      const start = next.slice(0, braces.start);
      const end = next.slice(braces.end);
      open.push(...braces.options.map((option) => start + option + end));
    }
    if (done.length + open.length > limits.alternativesMax) {
      return err(
        `the pattern's braces must expand to at most ${limits.alternativesMax} alternatives`,
      );
    }
  }
  if (done.join("").length > limits.charsMax) {
    return err(`the pattern's braces must expand to at most ${limits.charsMax} characters`);
  }
  return ok(done);
}

interface Braces {
  readonly start: number;
  /** The index after the closing brace. */
  readonly end: number;
  readonly options: readonly string[];
}

/** Finds the first top-level pair of braces. */
function findBraces(text: string): Braces | "open" | null {
  const options: string[] = [];
  let start = -1;
  let depth = 0;
  let optionStart = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === "\\") at += 1;
    else if (character === "[" && depth === 0) at = classEnd(text, at);
    else if (character === "{") {
      if (depth === 0) [start, optionStart] = [at, at + 1];
      depth += 1;
    } else if (depth > 0 && character === "}") {
      depth -= 1;
      if (depth > 0) continue;
      options.push(text.slice(optionStart, at));
      return { start, end: at + 1, options };
    } else if (depth === 1 && character === ",") {
      options.push(text.slice(optionStart, at));
      optionStart = at + 1;
    }
  }
  return depth > 0 ? "open" : null;
}

/**
 * Returns the index of the `]` that closes the class at `start`, or the text's length if there is
 * none.
 */
function classEnd(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += 1) {
    if (text[at] === "\\") at += 1;
    else if (text[at] === "]") return at;
  }
  return text.length;
}

function parseTerms(text: string): Result<Term[], string> {
  const terms: Term[] = [];
  for (let at = 0; at < text.length;) {
    const isStart = at === 0 || (text[at - 1] === "/" && text[at - 2] !== "\\");
    if (isStart && text.slice(at) === "**") return ok([...terms, { type: "rest" }]);
    if (isStart && text.startsWith("**/", at)) {
      terms.push({ type: "components" });
      at += 3;
      continue;
    }
    const term = parseTerm(text, at);
    if (!term.ok) return term;
    terms.push(term.value.term);
    at = term.value.end;
  }
  return ok(terms);
}

const anyCharacter: Term = { type: "class", ranges: [], negated: true };

function parseTerm(
  text: string,
  at: number,
): Result<{ readonly term: Term; readonly end: number }, string> {
  const character = text[at] ?? "";
  if (character === "*") return ok({ term: { type: "star" }, end: at + 1 });
  if (character === "?") return ok({ term: anyCharacter, end: at + 1 });
  if (character === "[") {
    const end = classEnd(text, at);
    if (end === text.length) return err("the pattern has an unclosed [");
    const term = parseClass(text.slice(at + 1, end));
    return term.ok ? ok({ term: term.value, end: end + 1 }) : term;
  }
  const isEscape = character === "\\";
  if (isEscape && at + 1 === text.length) return err("the pattern ends with a \\");
  const itself = isEscape ? (text[at + 1] ?? "") : character;
  return ok({ term: { type: "character", character: itself }, end: at + (isEscape ? 2 : 1) });
}

function parseClass(text: string): Result<Term, string> {
  const negated = text.startsWith("^");
  const members = text.slice(negated ? 1 : 0);
  const ranges: CharacterRange[] = [];
  // A member is a character, possibly escaped, optionally followed by the end of a range.
  const member = /(\\.|[^\\-])(?:-(\\.|[^\\-]))?/gsy;
  while (member.lastIndex < members.length) {
    const match = member.exec(members);
    if (match === null) return err(`the pattern has an invalid character class [${text}]`);
    const low = (match[1] ?? "").slice(-1);
    ranges.push({ low, high: match[2]?.slice(-1) ?? low });
  }
  if (ranges.length === 0) return err("the pattern has an empty character class []");
  return ok({ type: "class", ranges, negated });
}

/** A pattern of a rule, and whether the rule takes the names that do not match it. */
export interface Selector {
  readonly pattern: string;
  readonly excludes: boolean;
}

/** Reads only wildcards; rules use `selects` of selector.ts. An invalid pattern takes no name. */
export function selects({ pattern, excludes }: Selector): (name: string) => boolean {
  const parsed = parsePattern(pattern);
  return (name) => parsed.ok && matchesPattern(parsed.value, name) !== excludes;
}

export function matchesPattern(pattern: Pattern, name: string): boolean {
  return pattern.alternatives.some((terms) => matchesTerms(terms, name));
}

// Processes the terms from last to first. `fits[n]` is 1 if the terms so far match the name from
// index n onwards. Each term updates it in place.
function matchesTerms(terms: readonly Term[], name: string): boolean {
  const fits = new Uint8Array(name.length + 1);
  fits[name.length] = 1;
  for (let index = terms.length - 1; index >= 0; index -= 1) {
    const term = terms[index];
    if (term !== undefined) putBefore(term, name, fits);
  }
  return fits[0] === 1;
}

function putBefore(term: Term, name: string, fits: Uint8Array): void {
  switch (term.type) {
    case "rest":
      fits.fill(1);
      break;
    case "star":
      putStar(name, fits);
      break;
    case "components":
      putComponents(name, fits);
      break;
    case "character":
    case "class":
      putCharacter(term, name, fits);
  }
}

function putStar(name: string, fits: Uint8Array): void {
  for (let at = name.length - 1; at >= 0; at -= 1) {
    if (fits[at + 1] === 1 && name.charCodeAt(at) !== slash) fits[at] = 1;
  }
}

function putComponents(name: string, fits: Uint8Array): void {
  let afterSlash = false;
  let wasNext = fits[name.length];
  for (let at = name.length - 1; at >= 0; at -= 1) {
    if (name.charCodeAt(at) === slash) afterSlash ||= wasNext === 1;
    wasNext = fits[at];
    if (afterSlash) fits[at] = 1;
  }
}

function putCharacter(
  term: Extract<Term, { type: "character" | "class" }>,
  name: string,
  fits: Uint8Array,
): void {
  const code = term.type === "character" ? term.character.charCodeAt(0) : null;
  for (let at = 0; at < name.length; at += 1) {
    if (fits[at + 1] === 0) fits[at] = 0;
    else if (code !== null) fits[at] = name.charCodeAt(at) === code ? 1 : 0;
    else fits[at] = term.type === "class" && isIn(term, name.charAt(at)) ? 1 : 0;
  }
  fits[name.length] = 0;
}

const slash = "/".charCodeAt(0);

export function isIn(term: Extract<Term, { type: "class" }>, character: string): boolean {
  if (character === "/") return false;
  if (term.ranges.length === 0) return term.negated;
  const isMember = term.ranges.some(({ low, high }) => low <= character && character <= high);
  return isMember !== term.negated;
}
