// How long certificates last, and when they are renewed. The issuer's clock may have been wrong.

import { X509Certificate } from "node:crypto";
import { earliestTimeMs } from "@sampan/env";
import { type CertifiedNode, organisation } from "./certificate.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
export const certificateLifeMs = 7 * dayMs;
/** A certificate is renewed at this age. The rest of its life allows for outages. */
export const renewalAgeMs = dayMs;
/** Covers a hardware clock that has the local time of any zone. */
const backdatedMs = dayMs;
const authorityLifeMs = 10 * 365 * dayMs;
/** RFC 5280, 4.1.2.5: no well-defined expiration date. */
const neverMs = Date.UTC(9999, 11, 31, 23, 59, 59);

interface Validity {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function nodeValidity(nowMs: number): Validity {
  return { fromMs: nowMs - backdatedMs, untilMs: nowMs + certificateLifeMs };
}

/** The CA cannot be issued again after a correction, because tokens and join keys pin its hash. */
export function authorityValidity(nowMs: number): Validity {
  return { fromMs: 0, untilMs: nowMs < earliestTimeMs ? neverMs : nowMs + authorityLifeMs };
}

/** Returns when the cluster's CA expires: never, if Sampan made it while the clock was not set. */
export function authorityExpiresMs(identity: { readonly authority: string }): number {
  const { subject, validTo } = new X509Certificate(identity.authority);
  const untilMs = Date.parse(validTo);
  const isOwn = subject.startsWith(`O=${organisation}\nOU=authority\n`);
  return isOwn ? authorityValidity(untilMs - authorityLifeMs).untilMs : untilMs;
}

/** Also true for a certificate from a clock that was ahead. */
export function isRenewalDue(
  { expiresMs }: { readonly expiresMs: number },
  nowMs: number,
): boolean {
  const ageMs = nowMs - (expiresMs - certificateLifeMs);
  return ageMs >= renewalAgeMs || ageMs < -hourMs;
}

/** Returns null if the certificate is valid now, or else a message for the operator. */
export function dateFault({ startsMs, expiresMs }: CertifiedNode, nowMs: number): string | null {
  if (startsMs <= nowMs && nowMs <= expiresMs) return null;
  const what = nowMs > expiresMs ? "has expired" : "is not valid yet";
  return `the node's certificate ${what}: check the clocks of both machines`;
}
