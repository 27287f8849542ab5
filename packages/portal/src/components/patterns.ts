// Parses the lists of tag and repository patterns that users type.

import { isExpression } from "@sampan/registry/schema";

/**
 * Turns a list such as `v*, stable` into the one pattern `{v*,stable}`. No tag or repository has a
 * comma or a space in its name, so the list itself would silently match nothing.
 */
export function joinPatterns(text: string): string {
  if (isExpression(text)) return text.trim();
  const patterns: string[] = [];
  let current = "";
  let depth = 0;
  // A token is an escape, a character class, a separator or one character.
  for (const [token] of text.matchAll(/\\.|\[[^\]]*\]|[\s,，]+|./g)) {
    const isSeparator = /^[\s,，]/.test(token);
    if (token === "{") depth += 1;
    if (token === "}") depth -= 1;
    if (!isSeparator) current += token;
    else if (depth > 0) current += token.replace(/\s/g, "").replaceAll("，", ",");
    else {
      patterns.push(current);
      current = "";
    }
  }
  const all = [...patterns, current].filter((pattern) => pattern !== "");
  return all.length > 1 ? `{${all.join(",")}}` : all.join("");
}
