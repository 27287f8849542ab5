// Encrypts values for cookies and records. A value opens only for the purpose it was sealed for.

import type { Env, Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { CommitFailure } from "../../base/index.ts";
import { openSecret, sealSecret } from "../keys/sealed-secrets.ts";

export function sealJson(
  { env, store }: { readonly env: Env; readonly store: Store },
  purpose: string,
  value: object,
): Promise<Result<string, CommitFailure>> {
  return sealSecret(env, store, { secret: JSON.stringify(value), address: `oidc ${purpose}` });
}

export async function openJson<T>(
  store: Store,
  purpose: string,
  sealed: string,
  { isFromClient = false } = {},
): Promise<T | null> {
  const address = `oidc ${purpose}`;
  const text = await openSecret(store, { sealed, address, isFromClient });
  return text === null ? null : JSON.parse(text);
}
