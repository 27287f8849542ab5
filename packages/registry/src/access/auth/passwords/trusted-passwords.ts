// Remembers each user's last accepted password since the process started, so that it is not
// delayed. Only correct passwords are added, one per user, so an attacker cannot evict entries.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { createCredentialKeys } from "../verification/credential-cache.ts";

/** Beyond this many users, the least recently used entry is evicted. */
const usersMax = 10_000;

export interface TrustedPasswords {
  has(user: string, password: string): boolean;
  add(user: string, password: string): void;
  forget(user: string): void;
}

export function createTrustedPasswords(env: Env): TrustedPasswords {
  const keyOf = createCredentialKeys(env);
  const keys = new BoundedCache<string, string>({ max: usersMax });
  return {
    has(user, password) {
      const key = keys.get(user);
      return key !== undefined && key === keyOf(password);
    },
    add: (user, password) => keys.set(user, keyOf(password)),
    forget: (user) => void keys.delete(user),
  };
}
