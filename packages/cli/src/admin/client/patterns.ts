// Parses the repository and tag patterns of the admin verbs. The server validates them.

import { isExpression } from "@sampan/registry/schema";

export const markNotes = `A pattern may also be a regular expression for the whole name, as in
'regex:v[0-9]+', or for tags a range of versions, as in 'semver:>=1.2 <2'.`;

/** Treats `a,b` as `{a,b}`, as Harbor's portal does. Names cannot contain commas. */
export function patternOf(text: string): string {
  if (isExpression(text)) return text.trim();
  // Nor can they contain spaces, so a space next to a comma would keep the pattern from matching.
  const pattern = text.trim().replace(/\s*,\s*/g, ",");
  return pattern.includes(",") && !pattern.includes("{") ? `{${pattern}}` : pattern;
}
