// The patterns of `dfget --include-files`.

import { err, ok, type Result } from "@sampan/env";
import type { Pattern } from "@sampan/registry/doublestar";

/** A pattern that ends with a slash selects everything below that directory. */
export async function parseIncludes(
  texts: readonly string[],
): Promise<Result<(path: string) => boolean, string>> {
  const { matchesPattern, parsePattern } = await import("@sampan/registry/doublestar");
  const patterns: Pattern[] = [];
  for (const text of texts) {
    const pattern = /^$|^\/|(^|\/)\.\.?(\/|$)/.test(text)
      ? err("expected a path below the URL, without . or ..")
      : parsePattern(text.replace(/\/$/, "/**"));
    if (!pattern.ok) return err(`${JSON.stringify(text)}: ${pattern.error}`);
    patterns.push(pattern.value);
  }
  return ok((path) => patterns.some((pattern) => matchesPattern(pattern, path)));
}
