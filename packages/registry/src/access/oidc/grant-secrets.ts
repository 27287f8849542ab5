// Writes and reads the encrypted part of a person's grant.

import { hash } from "node:crypto";
import type { Env, Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  type Configuration,
  issuerName,
  withSnapshot,
} from "../../base/index.ts";
import type { Secrets } from "./grant-secrets.core.ts";
import { findGrant, type Grant, type GrantId, grantPurpose } from "./grants.store.ts";
import { openJson, sealJson } from "./sealed-json.ts";

export function grantIdOf(configuration: Configuration, subject: string): GrantId {
  return { issuer: issuerName(configuration.oidc_endpoint), subject };
}

const groupHashChars = 12;

/** A person may have thousands of groups with long names, which would make the grant too large. */
export function hashGroup(name: string): string {
  return hash("sha256", name, "base64url").slice(0, groupHashChars);
}

export function sealGrant(
  deps: { readonly env: Env; readonly store: Store },
  id: GrantId,
  secrets: Secrets,
): Promise<Result<string, CommitFailure>> {
  return sealJson(deps, grantPurpose(id), secrets);
}

export function openGrant(store: Store, grant: Grant): Promise<Secrets | null> {
  return openJson<Secrets>(store, grantPurpose(grant), grant.sealed);
}

/** Returns null for imported tokens, which another registry may still use. */
export async function readOwnSecrets(store: Store, id: GrantId): Promise<Secrets | null> {
  const grant = await withSnapshot(store, (reader) => findGrant(reader, id));
  return grant === null || grant.imported ? null : openGrant(store, grant);
}
