// Finds the rule that admits a workload's token. The unverified claims only select among the rules:
// the keys always come from the rule, so no URL in a token is ever fetched.

import { type Env, err, ok, type Result } from "@sampan/env";
import { decodeJwt } from "jose";
import { createAddressGuard } from "../../base/index.ts";
import type { NoMatch, RuleMatcher } from "../auth/robots/workload-login.ts";
import { createIssuers, type IssuerFailure } from "../oidc/issuers.ts";
import { type Claims, findMismatch } from "./rule.core.ts";

export function createRuleMatcher(env: Env): RuleMatcher {
  // Each has its own cache and connections. They keep no connection open, so they need no closing.
  const anywhere = createIssuers(env);
  const publicOnly = createIssuers(env, { mayReach: createAddressGuard([]) });
  return async (token, rules) => {
    const claims = claimsOf(token);
    if (claims === null) return refused("the password looks like an OIDC token, but is malformed");
    if (typeof claims["exp"] !== "number") return refused("the OIDC token has no expiry time");
    const expiresMs = claims["exp"] * 1000;
    if (expiresMs <= env.clock.now()) {
      return refused("the OIDC token has expired; get a new one and log in again");
    }
    const details: string[] = [];
    let failure: IssuerFailure["code"] = "invalid";
    for (const rule of rules) {
      const mismatch = findMismatch(rule, claims);
      if (mismatch !== null) {
        details.push(`rule ${rule.name}: the claim ${mismatch} does not match`);
        continue;
      }
      const { audience, keySet } = rule;
      const verified = await (rule.privateAddresses ? anywhere : publicOnly).verify(
        token,
        // With a key set nothing is fetched, and the token's spelling of the issuer has matched.
        keySet === null
          ? { issuer: rule.issuer, audience }
          : { issuer: String(claims["iss"]), audience, keys: keySet },
      );
      if (verified.ok) return ok({ rule, subject: String(verified.value.sub), expiresMs });
      details.push(`rule ${rule.name}: ${verified.error.message}`);
      if (verified.error.code === "unavailable") failure = "unavailable";
    }
    const detail = details.join("; ") || "the robot has no workload identity rule";
    return err({ ...noMatch[failure], detail });
  };
}

const noMatch: Readonly<Record<IssuerFailure["code"], NoMatch>> = {
  invalid: {
    code: "workload-refused",
    message:
      "no workload identity rule of this robot accepts the OIDC token; check the robot's name, " +
      "and the token's issuer, audience and claims; the registry's log has the cause",
  },
  unavailable: {
    code: "issuer-unavailable",
    message: "cannot get the keys of the OIDC token's issuer; the registry's log has the cause",
  },
};

function refused(message: string): Result<never, NoMatch> {
  return err({ code: "workload-refused", message });
}

function claimsOf(token: string): Claims | null {
  try {
    return decodeJwt(token);
  } catch {
    return null;
  }
}
