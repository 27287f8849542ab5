// Checks the OIDC provider while it is the source of logins.

import { type HealthCheck, shellWord } from "@sampan/env/health";
import type { Reader } from "@sampan/kv/txn";
import {
  type CheckDeps,
  type Configuration,
  noResponse,
  probe,
  readConfiguration,
  withSnapshot,
} from "../../base/index.ts";
import { isOfOtherIssuer, issuersInUse } from "../groups/group-issuers.store.ts";
import { listGroups } from "../groups/group-records.store.ts";
import { listGroupMemberships } from "../members/members.store.ts";
import type { OidcProvider } from "./provider.ts";

type Deps = CheckDeps & { provider(): Promise<OidcProvider> };

export const oidcUnreachable: HealthCheck<Deps> = {
  name: "oidc-unreachable",
  title: "The OIDC provider is unavailable",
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

export const oidcGroupsUnreadable: HealthCheck<Deps> = {
  name: "oidc-groups-unreadable",
  title: "The groups of an OIDC user cannot be read",
  severity: "warning",
  description:
    "In the last day, the provider refused to list the groups that did not fit into a token.",
  remedy: "Add `User.Read` to `oidc_scope`, and have the user sign in again.",
  isLocal: true,
  async run({ store, provider }) {
    const { auth_mode, oidc_scope } = await withSnapshot(store, readConfiguration);
    const refusal = auth_mode === "oidc_auth" ? (await provider()).latestOverage("refused") : null;
    if (refusal === null) return [];
    const scope = shellWord([...new Set([...oidc_scope.split(","), "User.Read"])].join(","));
    return [
      {
        object: "OIDC groups",
        message:
          `${refusal.user} has no group roles: ` +
          `the token omits the groups, and ${refusal.reason}.`,
        remedy:
          `For Entra ID, run \`sampan config set oidc_scope ${scope}\` and consent to that ` +
          "permission. Otherwise have the provider send fewer groups. The user must then sign in again.",
        page: "/admin/authentication",
      },
    ];
  },
};

// Sampan does not ask Graph for names. They are not unique, and by default any user can create a group,
// so a user could take another group's roles.
export const oidcGroupsByName: HealthCheck<Deps> = {
  name: "oidc-groups-by-name",
  title: "The groups of an OIDC user cannot be matched by name",
  severity: "warning",
  description:
    "A group has a role under its name, but in the last day Entra ID gave only IDs for a user's groups.",
  remedy:
    "In Entra ID, limit the groups claim to the groups assigned to the application, " +
    "and have the user sign in again. Or use object IDs in both the claim and the roles.",
  isLocal: true,
  intervalMs: 10 * 60_000,
  async run({ store, provider }) {
    const configuration = await withSnapshot(store, readConfiguration);
    if (configuration.auth_mode !== "oidc_auth") return [];
    const overage = (await provider()).latestOverage("listed");
    if (overage === null) return [];
    const group = await withSnapshot(store, (reader) => findNameWithRole(reader, configuration));
    if (group === null) return [];
    return [
      {
        object: "OIDC groups",
        message:
          `${overage.user} gets no role from groups that are known by name, such as "${group}": ` +
          "above 200 groups, Entra ID supplies only object IDs.",
        remedy: oidcGroupsByName.remedy,
        page: "/admin/authentication",
      },
    ];
  },
};

const objectIdPattern = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Returns the name of a group that grants something and is not an object ID, or null. */
async function findNameWithRole(
  reader: Reader,
  configuration: Configuration,
): Promise<string | null> {
  const { oidc_admin_group: adminGroup } = configuration;
  if (adminGroup !== "" && !objectIdPattern.test(adminGroup)) return adminGroup;
  const inUse = await issuersInUse(reader, "oidc", configuration);
  const named = await listGroups(
    reader,
    (group) =>
      group.type === "oidc" && !isOfOtherIssuer(group, inUse) && !objectIdPattern.test(group.name),
  );
  const ids = named.map(({ id }) => id);
  const [membership] = await listGroupMemberships(reader, ids, 1);
  return named.find(({ id }) => id === membership?.groupId)?.name ?? null;
}
