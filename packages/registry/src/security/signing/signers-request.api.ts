// Validates a request to add a trusted signer, and normalises its keys and certificates.

import { err, ok, type Result } from "@sampan/env";
import { type Signer, TrustError } from "@sampan/trust/model";
import { type ApiSignerRequest, wildcardProblem } from "../../base/index.ts";

type Field = Exclude<keyof ApiSignerRequest, "name" | "type">;

const fieldsByType: Readonly<Record<Signer["type"], readonly Field[]>> = {
  key: ["public_key"],
  keyless: ["identity", "identity_pattern", "issuer", "trusted_root"],
  certificate: ["certificates", "subject", "timestamp_certificates"],
};

const namePattern = /^[a-z0-9][a-z0-9._-]*$/i;

/** The error is a message for the user. */
export async function parseSignerRequest(body: ApiSignerRequest): Promise<Result<Signer, string>> {
  if (!namePattern.test(body.name)) {
    return err(
      "a signer's name must start with a letter or digit, and may contain only letters, " +
        "digits, dots, hyphens and underscores",
    );
  }
  for (const field of Object.values(fieldsByType).flat()) {
    const text = body[field];
    if (text === undefined) continue;
    if (!fieldsByType[body.type].includes(field)) {
      return err(`${field} does not apply to a signer of type ${body.type}`);
    }
    if (text.includes("PRIVATE KEY-----")) {
      return err(`${field} contains a private key; send only public keys and certificates`);
    }
  }
  try {
    return ok(await signerOf(body));
  } catch (error) {
    if (error instanceof TrustError) return err(error.message);
    throw error;
  }
}

async function signerOf(body: ApiSignerRequest): Promise<Signer> {
  const { name, type } = body;
  switch (type) {
    case "key": {
      const { parsePublicKey } = await import("@sampan/trust/cosign");
      return { type, name, publicKey: parseField(body, "public_key", parsePublicKey) };
    }
    case "keyless": {
      const { checkIdentityPattern, parseTrustedRoot } = await import("@sampan/trust/cosign");
      const isPattern = body.identity_pattern !== undefined;
      if (isPattern === (body.identity !== undefined)) {
        throw new TrustError("a keyless signer needs either identity or identity_pattern");
      }
      const identity = parseField(body, isPattern ? "identity_pattern" : "identity", (text) => {
        if (isPattern) checkIdentityPattern(text);
        else if (text.includes("*")) {
          throw new TrustError("it is matched exactly; to use *, give an identity pattern");
        }
        const problem = isPattern ? wildcardProblem(text) : null;
        if (problem !== null) throw new TrustError(problem);
        return text;
      });
      const issuer = parseField(body, "issuer", parseIssuer);
      const trustedRoot = parseField(body, "trusted_root", parseTrustedRoot);
      return { type, name, identity, isPattern, issuer, trustedRoot };
    }
    case "certificate": {
      const { parseCertificates, parseSubject } = await import("@sampan/trust/notation");
      const roots = parseField(body, "certificates", parseCertificates);
      const subject = parseField(body, "subject", parseSubject);
      const timestampRoots =
        body.timestamp_certificates === undefined
          ? null
          : parseField(body, "timestamp_certificates", parseCertificates);
      return { type, name, roots, subject, timestampRoots };
    }
  }
}

/** Returns the request that adds exactly this signer. */
export function signerRequestOf(signer: Signer): ApiSignerRequest {
  const { name, type } = signer;
  switch (type) {
    case "key":
      return { name, type, public_key: signer.publicKey };
    case "keyless": {
      const { identity, issuer, trustedRoot } = signer;
      const field = signer.isPattern ? "identity_pattern" : "identity";
      return { name, type, [field]: identity, issuer, trusted_root: trustedRoot };
    }
    case "certificate": {
      const request = { name, type, certificates: signer.roots, subject: signer.subject };
      if (signer.timestampRoots === null) return request;
      return { ...request, timestamp_certificates: signer.timestampRoots };
    }
  }
}

/** Parses a required field, and adds the field's name to any error. */
function parseField(body: ApiSignerRequest, field: Field, parse: (text: string) => string): string {
  const text = body[field]?.trim() ?? "";
  if (text === "") throw new TrustError(`a signer of type ${body.type} needs ${field}`);
  try {
    return parse(text);
  } catch (error) {
    if (error instanceof TrustError) throw new TrustError(`invalid ${field}: ${error.message}`);
    throw error;
  }
}

/** The text is not normalised, because it must equal the issuer in the certificate. */
function parseIssuer(text: string): string {
  if (/^https?:\/\/\S+$/.test(text) && URL.canParse(text)) return text;
  throw new TrustError("expected a URL, such as https://token.actions.githubusercontent.com");
}
