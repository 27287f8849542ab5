// Checks the OIDC provider while it is the source of logins.

import { type HealthCheck, shellWord } from "@sampan/env/health";
import { type CheckDeps, noResponse, probe } from "../../meta/health.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import type { OidcProvider } from "./provider.ts";

type Deps = CheckDeps & { provider(): Promise<OidcProvider> };

export const oidcUnreachable: HealthCheck<Deps> = {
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

const refusalShownMs = 24 * 60 * 60_000;

export const oidcGroupsUnreadable: HealthCheck<Deps> = {
  name: "oidc-groups-unreadable",
  severity: "warning",
  description:
    "In the last day, the provider refused to list the groups that did not fit into a token.",
  remedy: "Add `User.Read` to `oidc_scope`, and have the user sign in again.",
  isLocal: true,
  async run({ env, store, provider }) {
    const { auth_mode, oidc_scope } = await withSnapshot(store, readConfiguration);
    const refusal = auth_mode === "oidc_auth" ? (await provider()).groupsRefusal() : null;
    if (refusal === null || env.clock.monotonic() - refusal.atMs > refusalShownMs) return [];
    const scope = shellWord([...new Set([...oidc_scope.split(","), "User.Read"])].join(","));
    return [
      {
        object: "OIDC groups",
        message:
          `${refusal.profile.name} has no group roles: ` +
          `the token omits the groups, and ${refusal.reason}.`,
        remedy:
          `For Entra ID, run \`sampan config set oidc_scope ${scope}\` and consent to that ` +
          "permission. Otherwise have the provider send fewer groups. The user must then sign in again.",
        page: "/admin/authentication",
      },
    ];
  },
};
