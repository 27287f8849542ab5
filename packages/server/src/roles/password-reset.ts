// Resets a user's password through the data directory, while the server is stopped.

import { type Env, err, ok, type Result, unreachable } from "@sampan/env";
import { resetPassword } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import { recordedLocation } from "../storage/cluster-note.ts";
import { damagedFormatText } from "../storage/damaged-format.ts";
import { openRecords } from "../storage/open-records.ts";
import { explainUnfinishedRestore } from "../storage/unfinished-restore.ts";

export interface PasswordReset {
  readonly dataDirectory: string;
  /** Locates the metadata store. Without `store`, the one recorded in the directory is used. */
  readonly config: Config;
  /** The version of Sampan. */
  readonly version: string;
  readonly user: string;
  /** Null generates one. */
  readonly password: string | null;
}

/**
 * Returns the generated password, or null if one was given. The error is one line for the operator.
 */
export async function resetPasswordOnHost(
  env: Env,
  reset: PasswordReset,
): Promise<Result<string | null, string>> {
  const { config, dataDirectory: path, version } = reset;
  const store = config.store ?? (await recordedLocation(path));
  const records = await openRecords(env, {
    data: { path, create: "nothing", version },
    config: { ...config, store },
  });
  if (!records.ok) return records;
  try {
    const unfinished = await explainUnfinishedRestore(records.value.store);
    if (unfinished !== null) return err(unfinished);
    const { password, user } = reset;
    const done = await resetPassword(env, records.value.store, { user, password });
    return done.ok ? ok(done.value.generatedPassword) : err(explain(reset, done.error));
  } finally {
    await records.value.close();
  }
}

function explain(
  { user }: PasswordReset,
  failure: Extract<Awaited<ReturnType<typeof resetPassword>>, { ok: false }>["error"],
): string {
  switch (failure.code) {
    case "user-unknown":
      return `there is no user ${user}`;
    case "user-external":
      return (
        `cannot reset the password of ${user}: the login provider manages it; ` +
        "change it there, or reset the password of a local user such as admin"
      );
    case "password-weak":
      return failure.message;
    case "format-newer":
      if (failure.isDamaged) return damagedFormatText;
      return `the metadata has format ${failure.found}; this version supports up to ${failure.known}`;
    case "contended":
    case "undetermined":
      return "cannot reset the password: the store could not confirm the commit; try again";
    default:
      return unreachable(failure);
  }
}
