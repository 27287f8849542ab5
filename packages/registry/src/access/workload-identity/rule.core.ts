// A workload identity rule, and whether a token's claims match it.

import { isSameIssuer } from "../../base/index.ts";

export type Claims = Readonly<Record<string, unknown>>;
export type ClaimPatterns = Readonly<Record<string, readonly string[]>>;

export interface WorkloadRule {
  readonly name: string;
  readonly issuer: string;
  readonly audience: string;
  readonly claims: ClaimPatterns;
  /** The issuer's public keys, or null to fetch them from the issuer. */
  readonly keySet: { readonly keys: readonly object[] } | null;
  /** True if a system administrator saved the rule. Others cannot name a private address. */
  readonly privateAddresses: boolean;
  /** A random value that changes on every save, which ends the logins made before it. */
  readonly revision: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly updatedMs: number;
}

/** Returns the name of the first claim that does not match the rule, or null if all do. */
export function findMismatch(
  rule: Pick<WorkloadRule, "issuer" | "audience" | "claims">,
  claims: Claims,
): string | null {
  const { iss, aud } = claims;
  if (typeof iss !== "string" || !isSameIssuer(iss, rule.issuer)) return "iss";
  if (!textsOf(aud).includes(rule.audience)) return "aud";
  for (const [name, patterns] of Object.entries(rule.claims)) {
    const texts = textsOf(claimAt(claims, name));
    if (!patterns.some((pattern) => texts.some((text) => matches(pattern, text)))) return name;
  }
  return null;
}

/** If no claim has the whole name, `/` separates nested names: `kubernetes.io/namespace`. */
function claimAt(claims: Claims, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name];
  let value: unknown = claims;
  for (const part of name.split("/")) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, part)) return null;
    value = (value as Claims)[part];
  }
  return value;
}

/** A list matches if one of its items does. Objects and null match nothing. */
function textsOf(value: unknown): string[] {
  return [value]
    .flat()
    .filter((item) => ["string", "number", "boolean"].includes(typeof item))
    .map(String);
}

/** `*` matches any text, including `/` and `:`. The search never backtracks. */
function matches(pattern: string, text: string): boolean {
  const [first = "", ...middle] = pattern.split("*");
  const last = middle.pop();
  if (last === undefined) return pattern === text;
  if (!text.startsWith(first)) return false;
  let position = first.length;
  for (const part of middle) {
    const found = text.indexOf(part, position);
    if (found === -1) return false;
    position = found + part.length;
  }
  return text.length - last.length >= position && text.endsWith(last);
}
