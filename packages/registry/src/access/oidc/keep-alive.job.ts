// Providers let unused refresh tokens expire, which would end the CLI secret and the access tokens
// of an idle user. This loop uses each token once a day, and deletes grants that have no account.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { issuerName, readConfiguration, snapshotPerRead, withSnapshot } from "../../base/index.ts";
import { findExternalUser } from "../users/external-users.store.ts";
import { changeGrant, type Grant, oidcGrants } from "./grants.store.ts";
import type { OidcProvider } from "./provider.ts";

/** How long a person has to finish a sign-in, and then to choose a user name. */
export const signInMs: number = 10 * 60_000;
const refreshAfterMs = 24 * 60 * 60_000;
const pageSize = 100;
/** A pass ends after this many failures in a row, because the provider is probably down. */
const failuresMax = 5;

export interface KeepAliveDeps {
  readonly store: Store;
  provider(): Promise<OidcProvider>;
}

/** Makes one pass over all grants. */
export async function keepGrantsAlive(
  env: Env,
  { store, provider }: KeepAliveDeps,
  signal: AbortSignal,
): Promise<void> {
  let failures = 0;
  for await (const grant of allGrants(store)) {
    if (signal.aborted || failures >= failuresMax) return;
    const { issuer, subject } = grant;
    const ageMs = Math.abs(env.clock.now() - grant.issuedMs);
    const user = await withSnapshot(store, (reader) =>
      findExternalUser(reader, { provider: "oidc", issuer, subject }),
    );
    if (user === null && ageMs > signInMs) await changeGrant(store, grant, null);
    if (user === null || user.disabled || ageMs < refreshAfterMs) continue;
    // A refresh could void the token of the other registry, which may still be in use.
    if (grant.imported) continue;
    const configuration = await withSnapshot(store, readConfiguration);
    const { auth_mode: mode, oidc_endpoint: endpoint } = configuration;
    if (mode !== "oidc_auth" || issuerName(endpoint) !== issuer) continue;
    const verdict = await (await provider()).recheck(configuration, subject);
    failures = verdict.status === "unavailable" ? failures + 1 : 0;
    if (verdict.status === "unavailable") {
      env.log.warn("cannot refresh an OIDC token", { user: user.name, reason: verdict.reason });
    }
  }
}

async function* allGrants(store: Store): AsyncGenerator<Grant> {
  const pages = oidcGrants.readable.pages(snapshotPerRead(store), oidcGrants.range(), {
    limit: pageSize,
  });
  for await (const page of pages) yield* page.map(({ value }) => value);
}
