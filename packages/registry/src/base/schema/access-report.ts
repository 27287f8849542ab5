// The access report, and its CSV form, which the command line and the portal share. Harbor has none.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { csvLine } from "./csv.ts";

const text = { type: "string" } as const;
const texts = { type: "array", items: text } as const;

/** One source of one account's access. An account without any has one row whose `via` is `none`. */
export const accessRowSchema = {
  type: "object",
  required: ["type", "name", "state", "via", "actions", "permissions"],
  properties: {
    /** `anonymous` stands for every client, and `authenticated` for every client with a login. */
    type: {
      type: "string",
      enum: ["anonymous", "authenticated", "group", "user", "token", "robot"],
    },
    /** A token's name is `USER/TOKEN`. */
    name: text,
    /**
     * `unconfirmed`: the login provider has removed the user, or is no longer in use.
     * `damaged`: a record is unreadable, so the account may have more access than is listed.
     */
    state: { type: "string", enum: ["active", "disabled", "expired", "unconfirmed", "damaged"] },
    /** `*` for all projects. Absent for system permissions. */
    project: text,
    via: {
      type: "string",
      enum: ["administrator", "member", "group", "permissions", "system", "visibility", "none"],
    },
    group: text,
    role: text,
    /** Absent for the whole project. */
    repositories: texts,
    /** What the permissions allow on /v2/: pull, push and delete. */
    actions: texts,
    permissions: texts,
    creator: text,
    /** Set for a robot whose creator can no longer log in. */
    creator_inactive: { type: "boolean" },
    created_at: time,
    /** Accurate to a day. Absent if no use is recorded. */
    last_used_at: time,
    expires_at: time,
  },
} as const;
export type ApiAccessRow = XStatic<typeof accessRowSchema>;

const columns = Object.keys(accessRowSchema.properties) as (keyof ApiAccessRow)[];

export function accessCsvHeader(): string {
  return csvLine(columns);
}

export function accessCsvLine(row: Partial<ApiAccessRow>): string {
  return csvLine(columns.map((column) => [row[column] ?? ""].flat().join(" ")));
}
