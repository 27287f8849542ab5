// Checks the OIDC provider while it is the source of logins.

import type { HealthCheck } from "@sampan/env/health";
import { type CheckDeps, noResponse, probe } from "../../meta/health.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import type { OidcProvider } from "./provider.ts";

export const oidcUnreachable: HealthCheck<CheckDeps & { provider(): Promise<OidcProvider> }> = {
  name: "oidc-unreachable",
  severity: "error",
  description:
    "The OIDC provider in use serves no usable discovery document. No response within 3 s is a warning.",
  remedy: "`sampan oidc ping`, then start the provider or correct `oidc_endpoint`.",
  isLocal: true,
  async run({ env, store, provider }) {
    const { auth_mode, oidc_endpoint, oidc_verify_cert } = await withSnapshot(
      store,
      readConfiguration,
    );
    if (auth_mode !== "oidc_auth") return [];
    const loaded = await provider();
    const fault = await probe(env, () => loaded.ping(oidc_endpoint, oidc_verify_cert));
    if (fault === null) return [];
    return [
      {
        object: "OIDC provider",
        severity: fault === noResponse ? "warning" : "error",
        message: `The provider is not available for logins: ${fault}.`,
        remedy:
          "Start it, or run `sampan config set oidc_endpoint URL`. Test it with `sampan oidc ping`.",
        page: "/admin/authentication",
      },
    ];
  },
};
