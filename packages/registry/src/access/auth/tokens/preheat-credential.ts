// The credential with which a preheat provider pulls an image: a bearer token for one repository.
// Unlike a scanner's credential, it is subject to the pull policies.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { CommitFailure } from "../../../base/index.ts";
import { createTokens } from "./tokens.ts";

/** No user or robot can have this name, because of the parentheses. */
export const preheatUser = "(preheat)";

/** Returns a complete value of the `Authorization` header. */
export type IssuePreheatCredential = (
  repository: RepositoryName,
  lifeS: number,
) => Promise<Result<string, CommitFailure>>;

export function createPreheatCredentials(
  env: Env,
  deps: { readonly store: Store },
): IssuePreheatCredential {
  const tokens = createTokens(env, deps);
  return async (repository, lifeS) => {
    const expiresMs = env.clock.now() + lifeS * 1000;
    const grant = {
      user: preheatUser,
      credentialRef: { type: "preheat", repository, expiresMs },
      access: [{ type: "repository", name: repository, actions: ["pull"] }],
    } as const;
    const issued = await tokens.issue(grant, lifeS);
    return issued.ok ? ok(`Bearer ${issued.value.token}`) : issued;
  };
}
