// Finds groups whose roles reach no user, because the issuer or directory has changed.

import { countOf, type HealthCheck, shellWord } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { readConfiguration, withSnapshot } from "../../base/index.ts";
import { isOfOtherIssuer, issuersInUse } from "./group-issuers.store.ts";
import { listGroups } from "./group-records.store.ts";

const namedMax = 5;

export const groupsOfOtherIssuer: HealthCheck<Store> = {
  name: "groups-of-other-issuer",
  title: "Groups belong to an earlier issuer",
  severity: "warning",
  description:
    "Groups belong to an earlier OIDC issuer or LDAP directory, so their roles reach no user.",
  remedy:
    "Move them with `sampan oidc move-accounts --groups-only` or `sampan group adopt`, or delete them.",
  intervalMs: 10 * 60_000,
  run: (store) =>
    withSnapshot(store, async (reader) => {
      const settings = await readConfiguration(reader);
      const type = (["ldap", "oidc"] as const).find(
        (each) => settings.auth_mode === `${each}_auth`,
      );
      if (type === undefined) return [];
      const issuers = await issuersInUse(reader, type, settings);
      const all = await listGroups(
        reader,
        (group) => group.type === type && isOfOtherIssuer(group, issuers),
      );
      return [...new Set(all.flatMap(({ issuer }) => issuer ?? []))].map((issuer) => {
        const names = all.filter((group) => group.issuer === issuer).map(({ name }) => name);
        return {
          object: issuer,
          message:
            `The roles of ${countOf(names.length, "group")} of the earlier issuer ${issuer} reach no ` +
            `user: ${names.slice(0, namedMax).join(", ")}${names.length > namedMax ? " and others" : ""}.`,
          remedy:
            "If the names stand for the same people at the current issuer, run " +
            (type === "ldap"
              ? "`sampan group adopt GROUP` for each. "
              : `\`sampan oidc move-accounts --groups-only ${shellWord(issuer)}\`. `) +
            "Otherwise delete each with `sampan group delete GROUP`.",
          page: "/admin/groups",
        };
      });
    }),
};
