// Keeps secrets out of the audit log. Text is hidden unless its field is listed here, so a field that is
// added later cannot leak.

import { redact } from "@sampan/env/health";
import { configurationItems, findProjectSetting } from "../../../base/index.ts";

export const hidden = "[hidden]";
/** Values that are nested more deeply are hidden. */
export const depthMax = 10;
const textCharsMax = 4_096;

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

const publicFields = words(`
  action add algorithm audience auth_mode auth_source author check color comment creator credential_type
  cron cve_id decoration description dest_namespace digest document_id ecosystems effect email entity_name
  entity_type event_types exclude_labels expected_digest extras fingerprint formats group_name
  include_event_types internal kind labels ldap_group_dn ldap_uid_list level mirror_host name namespace
  owner_name pattern payload_format permissions platforms project project_name projects provider_name
  public realname reason remove repositories repository resource retention_schedule role_name scan_type
  scope tag tags template time trigger type unit username vendor versions zone
`);
/** These names are too general to be public everywhere. */
const publicPaths = words("filters filters.value");
/** These decide who is trusted, so the path of a URL in them is shown. */
const identityFields = words(
  "identity identity_pattern issuer oidc_endpoint sampan_issuer subject",
);
const urlFields = words("address endpoint ldap_url url");
const secretField =
  /(?:^|_)(?:password|passphrase|secret|token|hash|code|otp|pin|header|auth_info|access_credential)s?$/i;

export function isSecretField(name: string): boolean {
  return secretField.test(name) || name === "client_key";
}

/** Returns a copy that may be logged. `path` has the names of the fields that lead to the value. */
export function withoutSecrets(value: unknown, path: readonly string[], depth = 0): unknown {
  if (value === undefined || value === null || value === "" || typeof value === "boolean")
    return value;
  if (depth > depthMax || path.some(isSecretField)) return hidden;
  if (typeof value === "string")
    return value.length > textCharsMax ? hidden : shownText(value, path);
  if (typeof value !== "object") return value;
  if (Array.isArray(value)) return value.map((item) => withoutSecrets(item, path, depth + 1));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      withoutSecrets(item, [...path, name], depth + 1),
    ]),
  );
}

function shownText(text: string, path: readonly string[]): string {
  const name = path.at(-1) ?? "";
  if (urlFields.has(name))
    return name === "ldap_url" ? text.replace(/[^\s,]+/g, hostOf) : hostOf(text);
  if (identityFields.has(name) || path.includes("claims")) {
    return text.replace(/\/\/[^/]*@/g, "//").replace(/[?#][\w-]+=.*/s, `?${hidden}`);
  }
  const isPublic =
    publicFields.has(name) ||
    publicPaths.has(path.join(".")) ||
    Object.hasOwn(configurationItems, name) ||
    findProjectSetting(name) !== undefined;
  // A user may have pasted a URL or a header into a description.
  return isPublic ? String(redact(text)) : hidden;
}

/** The path of a webhook's URL is often its credential. */
function hostOf(text: string): string {
  const hasScheme = /^\s*[a-z]+:\/\//i.test(text);
  const full = hasScheme ? text : `http://${text}`;
  if (!URL.canParse(full)) return hidden;
  const { protocol, host, pathname, search, hash } = new URL(full);
  const hasMore = pathname.length > 1 || search !== "" || hash !== "";
  return `${hasScheme ? `${protocol}//` : ""}${host}${hasMore ? `/${hidden}` : ""}`;
}
