// Merges the fields of a request into an unvalidated draft of a remote registry, and validates it.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { err, ok, type Result } from "@sampan/env";
import type { ApiRegistryChange } from "../../base/index.ts";
import type { RemoteTarget } from "./client.ts";
import { parseRegistryType, parseRegistryUrl } from "./registry-type.core.ts";

export interface RegistryDraft {
  readonly name: string;
  readonly description: string;
  readonly type: string;
  readonly url: string;
  readonly insecure: boolean;
  readonly caCertificate: string;
  /** Empty for none. */
  readonly clientCertificate: string;
  /** Null if no key is available. */
  readonly clientKey: string | null;
  readonly credentialType: string;
  /** Empty for anonymous access. */
  readonly user: string;
  /** Null if no secret is available. */
  readonly secret: string | null;
}

export function newDraft(type: string): RegistryDraft {
  const texts = { name: "", description: "", url: "", caCertificate: "", credentialType: "" };
  return {
    ...texts,
    type,
    insecure: false,
    user: "",
    secret: null,
    clientCertificate: "",
    clientKey: null,
  };
}

/** Replaces the secret in responses. Clients send it back with the other fields that they read. */
export const secretMask = "*****";

/** A field that is undefined counts as absent. */
export type Said = {
  readonly [Name in keyof ApiRegistryChange]: ApiRegistryChange[Name] | undefined;
};

/** Absent fields are unchanged, except that the stored secrets are dropped if the URL changes. */
export function changeDraft(before: RegistryDraft, change: Said): RegistryDraft {
  const url = urlOf(change.url ?? before.url, before.type);
  const given = change.access_secret === secretMask ? null : (change.access_secret ?? null);
  const givenKey = change.client_key === secretMask ? null : (change.client_key ?? null);
  const clientCertificate = pemOf(change.client_certificate ?? before.clientCertificate);
  return {
    name: change.name ?? before.name,
    description: change.description ?? before.description,
    type: before.type,
    url,
    insecure: change.insecure ?? before.insecure,
    caCertificate: pemOf(change.ca_certificate ?? before.caCertificate),
    clientCertificate,
    clientKey:
      givenKey ?? (url === before.url && clientCertificate !== "" ? before.clientKey : null),
    credentialType: change.credential_type ?? before.credentialType,
    user: change.access_key ?? before.user,
    secret: given ?? (url === before.url && change.access_key !== "" ? before.secret : null),
  };
}

/** Blank text means no certificate. Any other text reads back as it was sent. */
const pemOf = (text: string) => (text.trim() === "" ? "" : text);

/** Normalizes the URL. An invalid URL is returned unchanged. */
function urlOf(text: string, type: string): string {
  const known = parseRegistryType(type);
  const url = known.ok ? parseRegistryUrl(text, known.value) : known;
  return url.ok ? url.value : text;
}

/** Validates the draft. Returns the target to ping, or an error message. */
export function checkTarget(draft: RegistryDraft): Result<RemoteTarget, string> {
  if (draft.type === "" || draft.url === "") return err("type or url cannot be empty");
  const type = parseRegistryType(draft.type);
  if (!type.ok) return type;
  const url = parseRegistryUrl(draft.url, type.value);
  if (!url.ok) return url;
  const credentials = checkCredentials(draft);
  if (!credentials.ok) return credentials;
  if (type.value === "aws-ecr" && credentials.value === null) {
    return err("type aws-ecr requires an access key ID and a secret access key");
  }
  const client = checkClientCertificate(draft);
  if (!client.ok) return client;
  const { insecure, caCertificate } = draft;
  if (!isCertificate(caCertificate)) return err("ca_certificate is not a PEM certificate");
  const where = { type: type.value, url: url.value, insecure, caCertificate };
  return ok({ ...where, ...client.value, credentials: credentials.value });
}

function checkCredentials({
  credentialType: type,
  user,
  secret,
}: RegistryDraft): Result<RemoteTarget["credentials"], string> {
  if (type !== "" && type !== "basic") {
    return err(`credentials of type ${JSON.stringify(type)} are not supported, only basic`);
  }
  if (user === "" && (secret ?? "") === "") return ok(null);
  if (user === "") return err("access_secret requires access_key");
  if (user.includes(":")) return err("access_key must not contain a colon");
  if (secret !== null && secret !== "") return ok({ username: user, password: secret });
  return err("access_secret is required with access_key, and must be sent again when url changes");
}

function checkClientCertificate(
  draft: RegistryDraft,
): Result<Pick<RemoteTarget, "clientCertificate">, string> {
  const cert = draft.clientCertificate;
  const key = draft.clientKey ?? "";
  if (cert === "") return key === "" ? ok({}) : err("client_key requires client_certificate");
  if (!isCertificate(cert)) return err("client_certificate is not a PEM certificate");
  // The certificate is stored in the clear and returned by the API.
  if (cert.includes("PRIVATE KEY")) {
    return err("client_certificate must not contain a private key; send it as client_key");
  }
  if (key === "") {
    return err(
      "client_key is required with client_certificate, and must be sent again when url changes",
    );
  }
  if (!/^https:/i.test(draft.url)) return err("client_certificate requires an https url");
  try {
    const matches = new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
    if (!matches) return err("client_key does not match client_certificate");
    createSecureContext({ cert, key });
  } catch {
    return err("client_key is not an unencrypted PEM private key that TLS accepts");
  }
  return ok({ clientCertificate: { cert, key } });
}

function isCertificate(pem: string): boolean {
  if (pem === "") return true;
  const found = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    for (const one of found) new X509Certificate(one);
    return found.length > 0;
  } catch {
    return false;
  }
}

const nameBytesMax = 64;

/** Returns the error message for an invalid name, or null. */
export function nameFault(name: string): string | null {
  if (name === "") return "name cannot be empty";
  if (Buffer.byteLength(name) > nameBytesMax) return `the max length of name is ${nameBytesMax}`;
  return /\p{Cc}/u.test(name) ? "name must not contain control characters" : null;
}
