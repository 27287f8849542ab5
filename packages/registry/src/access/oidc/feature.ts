// Sign-in through an OpenID Connect provider. Its libraries load on first use.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { issuerName, loop } from "../../base/index.ts";
import type { Feature } from "../api/feature.ts";
import { withDeps } from "../api/route.ts";
import { keepGrantsAlive } from "./keep-alive.job.ts";
import { oidcRoutes } from "./oidc.api.ts";
import { oidcGroupsByName, oidcGroupsUnreadable, oidcUnreachable } from "./oidc.health.ts";
import type { OidcProvider } from "./provider.ts";

export function createOidcFeature(env: Env, { store }: { readonly store: Store }): Feature {
  let loaded: Promise<OidcProvider> | undefined;
  const provider = () => {
    loaded ??= import("./provider.ts").then((file) => file.createOidcProvider(env, { store }));
    return loaded;
  };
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
      loop({
        name: "refresh of OIDC tokens",
        // A provider may revoke a token once it is used, so a copy would end the logins of the original.
        effects: ["sends", "acts-as-original"],
        everyMs: 60 * 60_000,
        delayMs: 10 * 60_000,
        run: (signal) => keepGrantsAlive(env, { store, provider }, signal),
      }),
    ],
    close: async () => (await loaded)?.close(),
  };
}
