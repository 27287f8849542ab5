// Parses what Azure's portal and CLI give out: an account key, a SAS, a SAS URL or a connection
// string. Errors are clauses with the input as their subject, and never quote it.

import { err, ok, type Result } from "@sampan/env";
import type { AzureTarget } from "@sampan/oci/objects";
import {
  accountInEndpoint,
  azureAccount,
  azureEndpoint,
  azureSecretCharactersMax,
} from "./azure-settings.ts";

/** Credentials, with what the text says about their account. */
export interface AzureSecret {
  readonly credentials: Extract<AzureTarget["credentials"], { readonly type: "key" | "sas" }>;
  readonly account: string | null;
  readonly endpoint: string | null;
}

export type AzureSecretForm = "key" | "sas" | "connection-string";

const connectionString =
  /(^|;)\s*(AccountKey|AccountName|SharedAccessSignature|UseDevelopmentStorage)=/i;

/** A connection string is accepted in place of either other form. */
export function parseAzureSecret(
  given: string,
  form: AzureSecretForm,
): Result<AzureSecret, string> {
  if (given.length > azureSecretCharactersMax) return err("is too long");
  // `az` prints JSON by default, so its values come in quotes.
  const text = given.trim().replace(/^(["'])(.*)\1$/s, "$2");
  if (form === "connection-string" || connectionString.test(text))
    return parseConnectionString(text);
  return form === "key" ? parseKey(text) : parseSas(text);
}

function parseKey(key: string): Result<AzureSecret, string> {
  if (/(^|[?&])sig=./.test(key)) return err("is a SAS, not an account key");
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(key) || key.length % 4 !== 0) {
    return err("is not an account key, which is Base64; copy the whole key");
  }
  return ok({ credentials: { type: "key", key }, account: null, endpoint: null });
}

function parseSas(text: string): Result<AzureSecret, string> {
  const query = text.slice(text.indexOf("?") + 1).replaceAll("&amp;", "&");
  // Repairs a URL-decoded signature, whose `+` Azure would read as a space. Escapes stay as they are.
  const token = query.replace(/(?<=(?:^|&)sig=)[^&]+/, encodeBase64Signs);
  const fields = new URLSearchParams(token);
  if (!fields.get("sig") || !fields.get("sv") || !/^[!-~]+$/.test(token) || token.includes("#")) {
    return err("is not a SAS, which has the form sv=…&sig=…; put it in quotes in a shell");
  }
  const origin = /^https?:/i.test(text) && URL.canParse(text) ? new URL(text).origin : null;
  const account = origin === null ? null : accountInEndpoint(origin);
  const endpoint = account === null ? null : origin;
  return ok({ credentials: { type: "sas", token }, account, endpoint });
}

function encodeBase64Signs(text: string): string {
  return text.replace(/[+/=]/g, encodeURIComponent);
}

function parseConnectionString(text: string): Result<AzureSecret, string> {
  const fields = new Map<string, string>();
  for (const part of text.split(";")) {
    const [, name, value] = /^\s*(\w+)=(.+)$/s.exec(part) ?? [];
    if (name !== undefined && value !== undefined) fields.set(name.toLowerCase(), value.trim());
  }
  const [key, sas] = [fields.get("accountkey"), fields.get("sharedaccesssignature")];
  if (key !== undefined && sas !== undefined) {
    return err("has both AccountKey and SharedAccessSignature; remove one of them");
  }
  if (key === undefined && sas === undefined) {
    return err("is not a connection string with an AccountKey or a SharedAccessSignature");
  }
  const secret = key === undefined ? parseSas(sas ?? "") : parseKey(key);
  if (!secret.ok) return err(`has a secret that ${secret.error}`);

  const name = fields.get("accountname");
  const account = name === undefined ? ok(null) : azureAccount.parse(name);
  if (!account.ok) return err(`has an AccountName that ${account.error}`);
  const suffix = fields.get("endpointsuffix");
  const protocol = fields.get("defaultendpointsprotocol") ?? "https";
  const url =
    fields.get("blobendpoint") ??
    (suffix && account.value && `${protocol}://${account.value}.blob.${suffix}`);
  const endpoint = url ? azureEndpoint.parse(url) : ok(null);
  if (!endpoint.ok) return err(`has an endpoint that ${endpoint.error}`);
  return ok({
    credentials: secret.value.credentials,
    account: account.value ?? (endpoint.value && accountInEndpoint(endpoint.value)),
    endpoint: endpoint.value,
  });
}

/** Returns the parts of a secret that another server's error may quote alone. */
export function azureSecretParts(text: string): string[] {
  const parts = [...text.matchAll(/(?:AccountKey|\bsig)=([^;&\s"']+)/gi)];
  return [text.replace(/^[\s"']+|[\s"']+$/g, ""), ...parts.map(([, part = ""]) => part)]
    .flatMap((part) => [part, part.replace(/%(2B|2F|3D)/gi, decodeURIComponent)])
    .flatMap((part) => [...new Set([part, encodeBase64Signs(part)])])
    .filter((part) => part !== "");
}
