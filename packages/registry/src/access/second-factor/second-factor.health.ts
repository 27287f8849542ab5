// Finds clients, such as a backup job, that still use a password which is no longer enough.

import type { HealthCheck, Problem } from "@sampan/env/health";
import { type CheckDeps, withSnapshot } from "../../base/index.ts";
import { findUserNames } from "../users/users.store.ts";
import { readRefusals } from "./refusals.store.ts";

/** Longer than a day, so that the finding for a nightly job does not come and go. */
const shownMs = 26 * 60 * 60_000;

export const passwordWithoutCode: HealthCheck<CheckDeps> = {
  name: "password-without-code",
  title: "A client lacks a second factor",
  severity: "warning",
  description: "In the last 26 hours, a correct password was refused for lack of a second factor.",
  remedy: "`sampan login` or `sampan token create NAME` as that user",
  intervalMs: 15 * 60_000,
  run: ({ env, store }) =>
    withSnapshot(store, async (reader) => {
      const all = await readRefusals(reader);
      const recent = all.filter(({ atMs }) => Math.abs(env.clock.now() - atMs) < shownMs);
      if (recent.length === 0) return [];
      const names = await findUserNames(
        reader,
        recent.map(({ userId }) => userId),
      );
      return recent.flatMap(({ userId, client }): Problem[] => {
        const object = names.get(userId);
        if (object === undefined) return [];
        const message = `A client at ${client} sent this user's password alone, and was refused.`;
        const remedy =
          "Run `sampan login` there as this user, or give the client a token from " +
          "`sampan token create NAME --expires never`. If the client is unknown, change the password.";
        return [{ object, message, remedy, page: "/admin/users" }];
      });
    }),
};
