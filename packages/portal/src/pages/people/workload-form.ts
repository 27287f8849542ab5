// Converts between a workload identity rule and the text fields of its form.

import type { ApiWorkloadClaims } from "@sampan/registry/schema";

export function claimLines(claims: ApiWorkloadClaims): string[] {
  return Object.entries(claims).flatMap(([name, patterns]) =>
    patterns.map((pattern) => `${name}=${pattern}`),
  );
}

/** Returns null if there is no claim, or if a line is not NAME=PATTERN. */
export function parseClaims(text: string): ApiWorkloadClaims | null {
  const claims = new Map<string, string[]>();
  for (const line of text.split("\n").filter((each) => each.trim() !== "")) {
    const [, name, pattern] = /^([^=\s]+)\s*=\s*(.+)$/.exec(line.trim()) ?? [];
    if (name === undefined || pattern === undefined) return null;
    claims.set(name, [...(claims.get(name) ?? []), pattern]);
  }
  return claims.size === 0 ? null : Object.fromEntries(claims);
}

/** Returns null if the text is not a JSON Web Key Set. */
export function parseKeySet(text: string): { keys: object[] } | null {
  try {
    const json = JSON.parse(text.trim());
    return Array.isArray(json?.keys) ? json : null;
  } catch {
    return null;
  }
}
