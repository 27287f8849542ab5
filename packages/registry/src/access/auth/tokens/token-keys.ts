// This process's copy of the keys that sign and verify tokens.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { JWK } from "jose";
import type { CommitFailure } from "../../../base/index.ts";
import { ensureKey, hasEnded, type OpenKey, readKeys } from "../../keys/open-keys.store.ts";

export interface TokenKey extends OpenKey {
  readonly privateKey: JWK;
  readonly publicKey: JWK;
}

export interface TokenKeys {
  active(): Promise<Result<TokenKey, CommitFailure>>;
  /** Returns null if the key is unknown, revoked or past its end. */
  find(id: string): Promise<TokenKey | null>;
  /** Makes the next call read the store. */
  revalidate(): void;
}

/** How long a rotation by another process can go unnoticed. */
const freshMs = 1_000;

export function createTokenKeys(env: Env, store: Store): TokenKeys {
  let parsed: readonly TokenKey[] = [];
  let last: { readonly keys: Promise<readonly TokenKey[]>; readonly untilMs: number } | null = null;

  function parse(key: OpenKey): TokenKey {
    // jose caches an imported key by the identity of its JWK.
    const known = parsed.find(({ id }) => id === key.id);
    if (known !== undefined) return { ...known, ...key };
    const privateKey: JWK = JSON.parse(key.bytes.toString());
    const { d: _, ...publicKey } = privateKey;
    return { ...key, privateKey, publicKey };
  }

  async function read(): Promise<readonly TokenKey[]> {
    try {
      parsed = (await readKeys(store, "token")).map(parse);
      return parsed;
    } catch (error) {
      last = null;
      throw error;
    }
  }

  function reload(): Promise<readonly TokenKey[]> {
    last = { keys: read(), untilMs: env.clock.monotonic() + freshMs };
    return last.keys;
  }

  const current = () =>
    last !== null && env.clock.monotonic() < last.untilMs ? last.keys : reload();

  return {
    async active() {
      const [key] = await current();
      if (key !== undefined) return ok(key);
      const made = await ensureKey(env, store, "token");
      last = null;
      return made.ok ? ok(parse(made.value)) : made;
    },
    async find(id) {
      const isWanted = (key: TokenKey): boolean => key.id === id;
      // Another registry may already sign with a key that this one has not read yet.
      const key = (await current()).find(isWanted) ?? (await reload()).find(isWanted);
      return key === undefined || hasEnded(key, env.clock.now()) ? null : key;
    },
    revalidate() {
      last = null;
    },
  };
}
