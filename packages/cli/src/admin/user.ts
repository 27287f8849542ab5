// `sampan user`: user accounts, their passwords and the system administrator role.

import { randomBytes } from "node:crypto";
import type { ApiUser } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printable } from "../output.ts";
import { readPassword, updateSavedLogin } from "./client/credentials.ts";
import { findIn, printList } from "./client/lists.ts";
import { findLoginToken, savedCredentials } from "./client/login-token.ts";
import { conditions, fuzzy } from "./client/paths.ts";
import { confirm, printDone, printObject, yesOption } from "./client/results.ts";
import { ownPassword, renewSavedLogin } from "./client/second-factor.ts";
import type { ServerClient } from "./client/server-client.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Call, type Noun, verb } from "./client/verb.ts";
import { disableRobotsOption, type RobotOptions, withdrawAccess } from "./robots/user-robots.ts";

const userWord = { "<NAME>": "the user name" } as const;
const fullNameOption = { flags: "--full-name <TEXT>", means: "full name" };
const newPasswordOption = {
  flags: "--new-password-stdin",
  means: "read the new password from standard input (line 2 with --password-stdin)",
};

const create = verb<{ email: string; fullName?: string; newPasswordStdin?: boolean }>({
  name: "create",
  words: userWord,
  description: "Create a user. If you enter no password, one is generated and shown once.",
  options: [
    { flags: "--email <ADDRESS>", means: "email address", required: true },
    fullNameOption,
    newPasswordOption,
  ],
  quiet: "the generated password",
  examples: [
    "sampan user create alice --email alice@example.com",
    "sampan user create bob --email bob@example.com --full-name 'Bob Li'",
  ],
  async run(call, username) {
    const { email, fullName } = call.options;
    const { password, generated } = await newPassword(call);
    const user = { username, email, realname: fullName ?? username, password, comment: "" };
    await call.server.demand("POST /users", { body: user });
    const text = `created user ${username}${generated === null ? "" : " with a password"}`;
    printPassword(call, { name: username, text, generated });
  },
});

const list = verb<{ match?: string }>({
  name: "list",
  description: "List users.",
  options: [{ flags: "--match <TEXT>", means: "filter by names that contain TEXT" }],
  quiet: "the names",
  examples: ["sampan user list", "sampan user list --match ali --json"],
  run: (call) =>
    printList(call, "GET /users", {
      query: { q: conditions({ username: fuzzy(call.options.match) }) },
      plural: "users",
      name: ({ username }) => username,
      columns: {
        NAME: ({ username }) => username,
        "FULL NAME": ({ realname }) => realname,
        EMAIL: ({ email }) => email,
        ADMIN: adminOf,
        CREATED: ({ creation_time }) => wholeSeconds(creation_time),
        STATE: stateOf,
        LOGIN: ({ auth_source }) => auth_source,
      },
    }),
});

const show = verb({
  name: "show",
  words: userWord,
  description: "Show a user.",
  examples: ["sampan user show alice"],
  async run(call, name) {
    const user = await readUser(call.server, name);
    printObject(call, {
      title: name,
      facts: {
        "full name": user.realname,
        email: user.email,
        admin: adminOf(user),
        state: stateOf(user),
        login: user.auth_source,
        "second factor":
          user.second_factor && `on, ${user.second_factor.recovery_codes_left} recovery codes left`,
        created: wholeSeconds(user.creation_time),
        comment: user.comment,
      },
      json: user,
    });
  },
});

const update = verb<{ email?: string; fullName?: string; comment?: string }>({
  name: "update",
  words: userWord,
  description: "Update a user's profile.",
  options: [
    { flags: "--email <ADDRESS>", means: "email address" },
    fullNameOption,
    { flags: "--comment <TEXT>", means: "free-form comment" },
  ],
  examples: ["sampan user update alice --email alice@example.org"],
  async run(call, name) {
    const given = [call.options.email, call.options.fullName, call.options.comment];
    if (given.every((value) => value === undefined)) {
      throw new CommandFailure("nothing to update: pass --email, --full-name or --comment", 2);
    }
    const user = await readUser(call.server, name);
    const { email = user.email, fullName = user.realname, comment = user.comment } = call.options;
    const profile = { email, realname: fullName, comment };
    await call.server.demand("PUT /users/:user", {
      basedOn: user,
      params: { user: user.user_id ?? 0 },
      body: profile,
    });
    printDone(call, { text: `updated user ${name}`, json: { username: name, ...profile } });
  },
});

const remove = verb<RobotOptions & { yes?: boolean }>({
  name: "delete",
  words: userWord,
  description: "Delete a user. The user's roles and tokens are deleted; pushed artifacts remain.",
  options: [yesOption, disableRobotsOption],
  examples: ["sampan user delete alice --yes"],
  async run(call, name) {
    const { user_id: id = 0 } = await readUser(call.server, name);
    await confirm(call, `${name} will lose all roles and tokens.`);
    const change = () => call.server.demand("DELETE /users/:user", { params: { user: id } });
    const robots = await withdrawAccess(call, { id, name, change, mayPrompt: !call.options.yes });
    printDone(call, { text: `deleted user ${name}`, json: { username: name, ...robots } });
  },
});

interface DisableOptions extends RobotOptions {
  readonly revokeTokens?: boolean;
}

const disable = verb<DisableOptions>({
  name: "disable",
  words: userWord,
  description: "Disable a user. The password, sessions and tokens stop working.",
  options: [
    disableRobotsOption,
    {
      flags: "--revoke-tokens",
      means: "also revoke all access tokens, and replace the CLI secret",
    },
  ],
  notes: "The user's roles are retained. Robots that the user created are listed.",
  examples: ["sampan user disable alice", "sampan user disable alice --disable-robots"],
  run: (call, name) => setDisabled(call, name, true),
});

const enable = verb({
  name: "enable",
  words: userWord,
  description: "Enable a disabled user.",
  examples: ["sampan user enable alice"],
  run: (call, name) => setDisabled(call, name, false),
});

async function setDisabled(
  call: Call<DisableOptions>,
  username: string,
  disabled: boolean,
): Promise<void> {
  const user = await readUser(call.server, username);
  const { user_id: id = 0 } = user;
  const change = () =>
    call.server.demand("PUT /users/:user/disabled", { params: { user: id }, body: { disabled } });
  let robots = {};
  if (disabled)
    robots = await withdrawAccess(call, { id, name: username, change, mayPrompt: false });
  else await change();
  if (call.options.revokeTokens === true) await revokeTokens(call, user);
  const text = `${stateOf({ disabled })} user ${username}`;
  printDone(call, { text, json: { username, disabled, ...robots } });
}

/** The user is already disabled, and so cannot create another token meanwhile. */
async function revokeTokens({ server, terminal }: Call, user: Partial<ApiUser>): Promise<void> {
  const { user_id: id = 0 } = user;
  // One page holds all the tokens that a user can have.
  const { body } = await server.demand("GET /users/:user/tokens", {
    params: { user: id },
    query: { page_size: 100 },
  });
  for (const token of body) {
    await server.demand("DELETE /users/:user/tokens/:token", {
      params: { user: id, token: token.id },
    });
    terminal.err(`sampan: revoked token ${printable(token.name)}\n`);
  }
  // A stolen session can read the CLI secret.
  if (user.auth_source !== "oidc") return;
  await server.demand("PUT /users/:user/cli_secret", {
    params: { user: id },
    body: { secret: generatePassword() },
  });
  terminal.err("sampan: replaced the CLI secret; its user finds the new one in the portal\n");
}

function adminOf(user: Partial<ApiUser>): string {
  if (user.sysadmin_flag === true) return "yes";
  return user.admin_role_in_auth === true ? "by group" : "no";
}

function stateOf({ disabled }: Partial<ApiUser>): string {
  return disabled === true ? "disabled" : "enabled";
}

const password = verb<{ newPasswordStdin?: boolean }>({
  name: "password",
  words: { "[NAME]": "the user name; default: yourself" },
  description: "Change a password. Administrators can change the passwords of other users.",
  options: [newPasswordOption],
  notes:
    "Sessions and saved logins end. Tokens from sampan token create keep working.\n" +
    "If no administrator can log in, see: sampan user reset-password --help",
  quiet: "the generated password",
  examples: ["sampan user password", "sampan user password alice --new-password-stdin < new.txt"],
  async run(call, given?: string) {
    const { server, terminal } = call;
    const name = given ?? server.user;
    if (name === null) throw new CommandFailure("not logged in; run sampan login", 2);
    const { user_id: id = 0 } = await readUser(server, name);
    const own =
      name === server.user ? { user: name, password: (await ownPassword(call)).password } : null;
    const chosen = await newPassword(call);
    const { host } = new URL(server.url);
    const change = { old_password: own?.password ?? "", new_password: chosen.password };
    const saved = own && (await savedCredentials(terminal, server.url));
    const token =
      saved?.password === server.password() ? await findLoginToken(server.url, saved) : null;
    await server.demand("PUT /users/:user/password", { params: { user: id }, body: change });
    if (own !== null) await updateSavedLogin(terminal, host, { ...own, next: chosen.password });
    printPassword(call, { name, text: `${name} has a new password`, generated: chosen.generated });
    if (token !== null)
      await renewSavedLogin(call, { principal: name, password: chosen.password }, token);
  },
});

const admin: Noun = {
  name: "admin",
  description: "Grant and revoke the system administrator role.",
  verbs: [adminVerb("grant", true), adminVerb("revoke", false)],
};

function adminVerb(name: string, isAdmin: boolean) {
  return verb({
    name,
    words: userWord,
    description: isAdmin
      ? "Make a user a system administrator."
      : "Revoke a user's system administrator role.",
    examples: [`sampan user admin ${name} alice`],
    async run(call, username) {
      const { user_id: id = 0 } = await readUser(call.server, username);
      await call.server.demand("PUT /users/:user/sysadmin", {
        params: { user: id },
        body: { sysadmin_flag: isAdmin },
      });
      const text = `${username} is ${isAdmin ? "now" : "no longer"} an administrator`;
      printDone(call, { text, json: { username, admin: isAdmin } });
    },
  });
}

export const userNoun: Noun = {
  name: "user",
  description:
    "Create and manage users. To assign roles, use `sampan member` and `sampan user admin`.",
  verbs: [create, list, show, update, password, disable, enable, remove],
  nouns: [admin],
};

export async function readUser(server: ServerClient, name: string): Promise<Partial<ApiUser>> {
  // Only administrators can list users.
  if (name === server.user) {
    return (await server.demand("GET /users/current")).body;
  }
  const query = { q: conditions({ username: name }) };
  const user = await findIn(server, "GET /users", { query }, ({ username }) => username === name);
  if (user !== null) return user;
  throw new CommandFailure(`user ${name} not found; see sampan user list`);
}

interface NewPassword {
  readonly password: string;
  /** The password if it was generated, otherwise null. */
  readonly generated: string | null;
}

async function newPassword({
  terminal,
  options,
}: Call<{ newPasswordStdin?: boolean }>): Promise<NewPassword> {
  if (options.newPasswordStdin === true) {
    const password = await readPassword(terminal, options.passwordStdin === true ? 1 : 0);
    return { password, generated: null };
  }
  const typed = await terminal.ask("New password (leave empty to generate one): ", "secret");
  if (typed === null || typed === "") {
    const generated = generatePassword();
    return { password: generated, generated };
  }
  if ((await terminal.ask("Repeat the new password: ", "secret")) === typed) {
    return { password: typed, generated: null };
  }
  throw new CommandFailure("the passwords do not match; nothing was changed");
}

/** The suffix satisfies Harbor's policy: a lowercase letter, an uppercase letter and a digit. */
function generatePassword(): string {
  return `${randomBytes(15).toString("base64url").replace(/[-_]/g, "x")}aA1`;
}

function printPassword(
  call: Call,
  done: { readonly name: string; readonly text: string; readonly generated: string | null },
): void {
  const { name, text, generated } = done;
  const json = { username: name, generatedPassword: generated };
  if (generated === null) printDone(call, { text, json });
  else printDone(call, { text: `${text}, shown only once: ${generated}`, json, name: generated });
}
