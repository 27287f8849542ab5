// Sign-in through an OpenID Connect provider. Its libraries load on first use.

import { type Env, errorMessage } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { isStoreFailure } from "../../meta/outcome.ts";
import { issuerName } from "./issuer-url.core.ts";
import { keepGrantsAlive } from "./keep-alive.job.ts";
import { oidcRoutes } from "./oidc.api.ts";
import { oidcGroupsByName, oidcGroupsUnreadable, oidcUnreachable } from "./oidc.health.ts";
import type { OidcProvider } from "./provider.ts";

const keepAlive = { delayMs: 10 * 60_000, intervalMs: 60 * 60_000 };

export function createOidcFeature(env: Env, { store }: { readonly store: Store }): Feature {
  let loaded: Promise<OidcProvider> | undefined;
  const provider = () => {
    loaded ??= import("./provider.ts").then((file) => file.createOidcProvider(env, { store }));
    return loaded;
  };
  const pass = (signal: AbortSignal) =>
    keepGrantsAlive(env, { store, provider }, signal).catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot refresh OIDC tokens", { error: errorMessage(error) });
    });
  return {
    routes: withDeps({ provider }, oidcRoutes),
    loginProvider: {
      name: "oidc",
      issuer: (configuration) => issuerName(configuration.oidc_endpoint),
      recheck: async (configuration, user) =>
        (await provider()).recheck(configuration, user.external.subject),
      checkBearer: async (configuration, token) =>
        (await provider()).checkBearer(configuration, token),
    },
    healthChecks: bindChecks({ env, store, provider }, [
      oidcUnreachable,
      oidcGroupsUnreadable,
      oidcGroupsByName,
    ]),
    loops: [
      {
        run: (signal) =>
          runPeriodically(env.clock, { ...keepAlive, run: () => pass(signal) }, signal),
      },
    ],
    close: async () => (await loaded)?.close(),
  };
}
