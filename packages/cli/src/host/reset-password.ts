// `sampan user reset-password`: recovers an account offline, given write access to the data
// directory.

import type { Command } from "commander";
import { readPassword } from "../admin/client/credentials.ts";
import { CommandFailure } from "../failure.ts";
import { printJson } from "../output.ts";
import { rejectSecretFlag } from "../secret-flag.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { dataPath } from "./data-path.ts";
import { addSettings, resolveSettings, type SettingsOptions } from "./settings-options.ts";

/** Adds the verb to the `user` command. Unlike the other verbs, it does not call the API. */
export function addResetPassword(user: Command, terminal: Terminal): void {
  const reset = user
    .command("reset-password")
    .argument("<NAME>", "the user name, such as admin")
    .summary("reset a password while the server is stopped")
    .description(
      "Reset a user's password without the old one. This writes directly to the data " +
        "directory on this machine, or to the database or cluster that stores its metadata, so " +
        "the server must be stopped. Without --password-stdin, a password is generated. A disabled user " +
        "is enabled, and a second factor is removed.",
    )
    .option("--password-stdin", "read the new password from standard input")
    .option("--json", "print JSON")
    .addHelpText("after", examples)
    .action((name: string, options: ResetOptions) => resetPassword(terminal, name, options));
  rejectSecretFlag(reset, "--password", "with --password-stdin");
  addSettings(reset, [
    "data",
    "store",
    "storePasswordFile",
    "storeCa",
    "storeCertificate",
    "storeKey",
  ]);
}

const examples = `
Examples:
  sampan user reset-password admin
  sampan user reset-password admin --password-stdin < password.txt`;

type ResetOptions = SettingsOptions & {
  readonly passwordStdin?: boolean;
  readonly json?: boolean;
};

async function resetPassword(
  terminal: Terminal,
  user: string,
  options: ResetOptions,
): Promise<void> {
  const { config } = await resolveSettings(terminal, options);
  const password = options.passwordStdin === true ? await readPassword(terminal) : null;
  const { createNodeEnv } = await import("@sampan/env/node");
  const { resetPasswordOnHost } = await import("@sampan/server/roles/password-reset");
  const env = createNodeEnv({
    service: "user",
    log: {
      level: "error",
      format: "pretty",
      ...(terminal.logStream === null ? {} : { stream: terminal.logStream }),
    },
  });
  const done = await resetPasswordOnHost(env, {
    user,
    password,
    config,
    dataDirectory: dataPath(config.data, terminal.environment).path,
    version: readVersion(),
  });
  env.flush();
  if (!done.ok) throw new CommandFailure(done.error);
  if (options.json === true) printJson(terminal, { user, generatedPassword: done.value });
  else if (done.value === null) terminal.out(`reset the password of ${user}\n`);
  else terminal.out(`${user} has a new password, shown only once: ${done.value}\n`);
}
