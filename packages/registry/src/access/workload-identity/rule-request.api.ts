// Validates the body that saves a workload identity rule. Nothing is fetched.

import { createPublicKey, type webcrypto } from "node:crypto";
import { err, ok, type Result } from "@sampan/env";
import {
  type ApiWorkloadRuleRequest,
  createAddressGuard,
  mayBeReachable,
  unsafeUrlReason,
  wildcardProblem,
} from "../../base/index.ts";
import { tooBroadReason } from "./breadth.core.ts";
import type { WorkloadRule } from "./rule.core.ts";

const claimName = /^[^\s\p{C}]{1,255}$/u;
const keySetCharsMax = 32 * 1024;
/** The verifier rejects shorter keys. */
const rsaBitsMin = 2048;
const fields: readonly string[] = ["issuer", "audience", "claims", "jwks"];
/** A client may send back the rule that it has read. */
const readOnlyFields: readonly string[] = ["name", "private_addresses", "update_time"];

export function parseRule(
  body: ApiWorkloadRuleRequest,
  privateAddresses: boolean,
): Result<Pick<WorkloadRule, "issuer" | "audience" | "claims" | "keySet">, string> {
  // A condition in a misspelled field would silently widen the rule.
  const unknown = Object.keys(body).find((name) => ![...fields, ...readOnlyFields].includes(name));
  if (unknown !== undefined) {
    return err(`unknown field ${JSON.stringify(unknown)}; the fields are ${fields.join(", ")}`);
  }
  const issuer = body.issuer.trim();
  const audience = body.audience.trim();
  const { claims } = body;
  const keySet = body.jwks ? { keys: body.jwks.keys } : null;
  if (issuer === "") return err("issuer must be the iss claim of the tokens");
  if (audience === "" || audience.includes("*")) {
    return err("audience must be the exact aud claim of the tokens, such as this registry's URL");
  }
  const badName = Object.keys(claims).find((name) => !claimName.test(name));
  if (badName !== undefined) return err(`${JSON.stringify(badName)} is not the name of a claim`);
  for (const [name, patterns] of Object.entries(claims)) {
    const wrong = patterns.map(wildcardProblem).find((problem) => problem !== null);
    if (wrong !== undefined) return err(`claim ${name}: ${wrong}`);
  }
  const problem =
    (keySet === null ? issuerProblem(issuer, privateAddresses) : keySetProblem(keySet.keys)) ??
    tooBroadReason(issuer, claims);
  return problem === null ? ok({ issuer, audience, claims, keySet }) : err(problem);
}

function issuerProblem(issuer: string, privateAddresses: boolean): string | null {
  const unsafe = unsafeUrlReason(issuer);
  if (unsafe !== null) return `issuer: ${unsafe}`;
  if (/[?#]|\/\.well-known\//.test(issuer)) {
    return "issuer must be the iss claim of the tokens, without a query or /.well-known/";
  }
  // This only reports the problem early. Every address is checked when it is contacted.
  if (privateAddresses || mayBeReachable(issuer, createAddressGuard([]))) return null;
  return (
    `the issuer ${issuer} has a private address; ask a system administrator to save the rule, ` +
    "or give the issuer's key set"
  );
}

function keySetProblem(keys: readonly object[]): string | null {
  if (JSON.stringify(keys).length > keySetCharsMax) {
    return `the key set must have at most ${keySetCharsMax} characters`;
  }
  for (const [index, key] of keys.entries()) {
    const problem = keyProblem(key);
    if (problem !== null) return `key ${index + 1} of the key set ${problem}`;
  }
  return null;
}

function keyProblem(key: object): string | null {
  if ("d" in key || "k" in key) return "is a secret key; give only public keys";
  try {
    const details = createPublicKey({
      key: key as webcrypto.JsonWebKey,
      format: "jwk",
    }).asymmetricKeyDetails;
    const isShort = (details?.modulusLength ?? rsaBitsMin) < rsaBitsMin;
    return isShort ? `must have at least ${rsaBitsMin} bits` : null;
  } catch {
    return "is not an RSA, EC or Ed25519 public key in JWK format";
  }
}
