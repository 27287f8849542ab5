// Finds OIDC groups whose roles reach no user, because the issuer has changed.

import { countOf, type HealthCheck, shellWord } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readFullConfiguration } from "../configuration/configuration.store.ts";
import { isOfOtherIssuer } from "./group-issuers.store.ts";
import { listGroups } from "./group-records.store.ts";

const namedMax = 5;

export const groupsOfOtherIssuer: HealthCheck<Store> = {
  name: "groups-of-other-issuer",
  severity: "warning",
  description: "OIDC groups belong to an earlier issuer, so their roles reach no user.",
  remedy: "Move them with `sampan oidc move-accounts --groups-only`, or delete them.",
  intervalMs: 10 * 60_000,
  run: (store) =>
    withSnapshot(store, async (reader) => {
      const settings = await readFullConfiguration(reader);
      if (settings.auth_mode !== "oidc_auth") return [];
      const all = await listGroups(reader, (group) => isOfOtherIssuer(group, settings));
      return [...new Set(all.flatMap(({ issuer }) => issuer ?? []))].map((issuer) => {
        const names = all.filter((group) => group.issuer === issuer).map(({ name }) => name);
        return {
          object: issuer,
          message:
            `The roles of ${countOf(names.length, "group")} of the earlier issuer ${issuer} reach no ` +
            `user: ${names.slice(0, namedMax).join(", ")}${names.length > namedMax ? " and others" : ""}.`,
          remedy:
            "If the names stand for the same people at the current issuer, run " +
            `\`sampan oidc move-accounts --groups-only ${shellWord(issuer)}\`. ` +
            "Otherwise delete each with `sampan group delete GROUP`.",
          page: "/admin/groups",
        };
      });
    }),
};
