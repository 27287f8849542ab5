// Spells a wildcard pattern so that it passes pattern-check.ts and still matches exactly the same
// names. It is for patterns that another registry has stored, and that must keep their effect.

import { expandBraces, isIn, parsePattern, type Term } from "./doublestar.ts";
import { doublestarProblem, isInDoubt, type PatternScope } from "./pattern-check.ts";
import { canMatch } from "./pattern-grammar.ts";

const limits = { alternativesMax: 1_024, charsMax: 64 * 1_024 };
/** The characters of all names, in ascending order. */
const alphabet = "-.0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz";

/**
 * Returns patterns whose union matches the same names: none if the text matches no name, and several
 * if one would be too long. Returns null if the text is malformed.
 */
export function equivalentPatterns(text: string, scope: PatternScope): string[] | null {
  const isSound = (pattern: string) =>
    !isInDoubt(pattern, scope) && doublestarProblem(pattern, scope) === null;
  if (isSound(text)) return [text];
  const expanded = expandBraces(text, limits);
  if (!expanded.ok) return null;
  const patterns: string[] = [];
  let group: string[] = [];
  for (const alternative of new Set(expanded.value.toReversed())) {
    const parsed = parsePattern(alternative);
    if (!parsed.ok) return null;
    const [terms = []] = parsed.value.alternatives;
    if (!canMatch(terms, scope.kind)) continue;
    const plain = terms.map(spell).join("");
    const literal = plain.replaceAll(".*", "[.]*");
    const sound = [plain, literal, literal.replace(/^\w/, "[$&]")].find(isSound);
    if (sound === undefined) return null;
    if (group.length > 0 && !parsePattern(joined([...group, sound])).ok) {
      patterns.push(joined(group));
      group = [];
    }
    group.push(sound);
  }
  return group.length === 0 ? patterns : [...patterns, joined(group)];
}

const joined = (group: readonly string[]) => (group.length > 1 ? `{${group}}` : group.join(""));

function spell(term: Term): string {
  if (term.type === "character") return term.character;
  if (term.type !== "class") return { star: "*", components: "**/", rest: "**" }[term.type];
  const members = [...alphabet].filter((character) => isIn(term, character));
  if (members.length === alphabet.length) return "?";
  let text = "";
  for (const [index, member] of members.entries()) {
    const isNext = (at: number, step: number) =>
      member !== "." && members[at]?.charCodeAt(0) === member.charCodeAt(0) + step;
    const isInside = isNext(index - 1, -1) && isNext(index + 1, 1);
    if (!isInside) text += member === "-" ? "\\-" : member;
    else if (!text.endsWith("-")) text += "-";
  }
  return `[${text}]`;
}
