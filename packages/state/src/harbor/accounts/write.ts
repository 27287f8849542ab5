// Sends Harbor's accounts to Sampan, which merges each with what it has, and reports the results.

import type { BodyOf } from "@sampan/registry/api";
import type { ApiImportedAccount, ApiUser, ApiUserImport } from "@sampan/registry/schema";
import { type Api, ApiError, items, send } from "../../api.ts";
import type { Finding } from "../finding.ts";
import type { Accounts, Settings } from "./read.ts";

export interface ImportedUsers {
  /** Maps names in Harbor to names in Sampan. Only these users may be given memberships. */
  readonly names: ReadonlyMap<string, string>;
  readonly findings: readonly Finding[];
}

interface Options {
  readonly dryRun: boolean;
}

/** These statuses concern one account. Any other failure ends the import. */
const refusals = [400, 404, 409, 412, 413, 422];
/** Harbor stores only an LDAP user's name, which is the same person only if these settings agree. */
const directorySettings = ["ldap_url", "ldap_base_dn", "ldap_uid"];
const leftOut = "Harbor's user and its memberships are left out";

const putUser = (sampan: Api, user: BodyOf<"PUT /imports/users">, { dryRun }: Options) =>
  orRefusal(send(sampan, "PUT /imports/users", { body: { ...user, dry_run: dryRun } }));
const putRobot = (sampan: Api, robot: BodyOf<"PUT /imports/robots">, { dryRun }: Options) =>
  orRefusal(send(sampan, "PUT /imports/robots", { body: { ...robot, dry_run: dryRun } }));

async function orRefusal<Reply>(reply: Promise<Reply>): Promise<Reply | ApiError> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof ApiError && refusals.includes(error.status)) return error;
    throw error;
  }
}

/** Throws an `ApiError` if the caller may not import accounts. Changes nothing. */
export async function checkImporter(sampan: Api): Promise<void> {
  await putRobot(sampan, { name: "" }, { dryRun: true });
}

/** Call it after the settings have been applied, and before the members. */
export async function importUsers(
  sampan: Api,
  accounts: Accounts,
  options: Options,
): Promise<ImportedUsers> {
  const names = new Map([[accounts.admin, "admin"]]);
  const findings: Finding[] = [
    {
      type: "changed",
      subject: "user admin",
      message: "it keeps the password that it has in Sampan",
    },
  ];
  const earlier = new Map<string, ApiUser>();
  for await (const user of items(sampan, "GET /users")) {
    if (user.imported_from?.startsWith(accounts.source)) earlier.set(user.imported_from, user);
  }
  const otherSetting = options.dryRun
    ? undefined
    : await findOther(sampan, accounts, directorySettings);
  let directoryProblem = otherSetting && `Sampan's ${otherSetting} differs from Harbor's`;

  for (const user of accounts.users) {
    const subject = `user ${user.username}`;
    const known = earlier.get(user.origin);
    earlier.delete(user.origin);
    if (user.ldap && known === undefined && directoryProblem !== undefined) {
      findings.push({ type: "missing", subject, message: directoryProblem });
      continue;
    }
    const username = known?.username ?? user.username;
    const result = await putUser(sampan, { ...user, username }, options);
    if (result instanceof ApiError) {
      // Each further search could take as long as the directory's timeout.
      if (result.status === 412) directoryProblem = result.reason;
      const message = `${result.reason}; ${leftOut}`;
      findings.push({ type: result.status === 409 ? "conflict" : "missing", subject, message });
    } else {
      names.set(user.username, result.name);
      findings.push(...userFindings(user, result, accounts));
    }
  }

  const imported = new Set(names.values());
  const inHarbor = new Set(accounts.origins.values());
  for (const [origin, { username, disabled }] of earlier) {
    if (disabled || imported.has(username)) continue;
    // A user who could not be read this time keeps the account and the memberships.
    const name = accounts.origins.get(origin);
    if (name !== undefined || !(accounts.hasAllUsers || inHarbor.has(username))) {
      names.set(name ?? username, username);
      continue;
    }
    const result = await putUser(sampan, { origin, username, disabled: true }, options);
    const isDisabled = !(result instanceof ApiError) && result.disabled;
    findings.push({
      type: isDisabled ? "changed" : "conflict",
      subject: `user ${username}`,
      message: `it was deleted in Harbor, and ${isDisabled ? "is disabled" : "stays enabled"} in Sampan`,
    });
  }
  return { names, findings };
}

function* userFindings(
  { username, email, oidc }: ApiUserImport,
  result: ApiImportedAccount,
  accounts: Accounts,
): Generator<Finding> {
  const subject = `user ${username}`;
  yield* conflicts(subject, result);
  if (result.name !== username) {
    yield { type: "changed", subject, message: `this person's name in Sampan is ${result.name}` };
  }
  if (result.email_refused) {
    const message = `the email address ${email} is left out: it is invalid, or another account has it`;
    yield { type: "changed", subject, message };
  }
  if (result.needs_secret) {
    const remedy = oidc
      ? "the user must log in to the portal and copy a new CLI secret"
      : "set a password with: sampan user password NAME";
    yield lacksSecret(subject, accounts, remedy);
  } else if (oidc !== undefined && !oidc.tokens?.refresh_token) {
    const message = "no refresh token was read, so the CLI secret needs a login to the portal";
    yield { type: "secret", subject, message };
  }
}

/** Call it after the robots have been created. `names` are those that the import owns. */
export async function importRobots(
  sampan: Api,
  accounts: Accounts,
  names: ReadonlySet<string>,
  options: Options,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const robots = accounts.robots.filter(({ name }) => names.has(name));
  for (const robot of robots) {
    const subject = `robot ${robot.name}`;
    let result = await putRobot(sampan, robot, options);
    if (result instanceof ApiError && result.status === 404 && options.dryRun) {
      result = { name: robot.name, kept: [], needs_secret: robot.secret_hash === undefined };
    }
    if (result instanceof ApiError) {
      findings.push({
        type: "secret",
        subject,
        message: `cannot set its secret: ${result.reason}`,
      });
    } else if (result.needs_secret) {
      findings.push(
        lacksSecret(subject, accounts, "get a new one with: sampan robot refresh NAME"),
      );
    } else findings.push(...conflicts(subject, result));
  }
  if (
    robots.length > 0 &&
    !options.dryRun &&
    (await findOther(sampan, accounts, ["robot_name_prefix"]))
  ) {
    const message =
      "their login names have changed: Sampan's robot_name_prefix differs from Harbor's";
    findings.push({ type: "conflict", subject: "robots", message });
  }
  return findings;
}

/** Returns the first of these settings whose value in Sampan differs from Harbor's. */
async function findOther(sampan: Api, harbor: Accounts, names: readonly string[]) {
  const settings: Settings = await send(sampan, "GET /configurations");
  return names.find((name) => settings[name]?.value !== harbor.settings[name]?.value);
}

function conflicts(subject: string, { kept }: ApiImportedAccount): Finding[] {
  if (kept.length === 0) return [];
  const message = `these have changed in Harbor, but keep Sampan's value: ${kept.join(", ")}`;
  return [{ type: "conflict", subject, message }];
}

export function lacksSecret(subject: string, { database }: Accounts, remedy: string): Finding {
  const cause =
    database === null
      ? "its secret cannot be read without --database"
      : "Harbor's database has no readable secret for it";
  return { type: "secret", subject, message: `${cause}; ${remedy}` };
}
