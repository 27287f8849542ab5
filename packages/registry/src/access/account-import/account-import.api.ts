// The routes of /api/v2.0/imports/users and /api/v2.0/imports/robots. They set credentials, so only
// an administrator with a lasting credential may call them.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiImportedAccount,
  type ApiUserImport,
  importedAccountSchema,
  issuerName,
  robotImportSchema,
  userImportSchema,
} from "../../base/index.ts";
import { denyIfExpiring } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { newNameProblem } from "../auth/external/external-logins.ts";
import { iterationsMax, parseImportedHash } from "../auth/passwords/imported-hashes.ts";
import { ldapSource } from "../ldap/provider.ts";
import { importedNameProblem } from "../users/user-profile.core.ts";
import { userFailed } from "../users/users.api.ts";
import { type ExternalId, findUser } from "../users/users.store.ts";
import { importRobot } from "./robot-import.ts";
import { importUser } from "./user-import.ts";

export const accountImportRoutes = [
  route({
    operation: "sampanImportUser",
    method: "PUT",
    path: "/api/v2.0/imports/users",
    access: { system: "user:update" },
    audit: "user",
    schema: { body: userImportSchema, reply: importedAccountSchema },
    handle: putUser,
  }),
  route({
    operation: "sampanImportRobot",
    method: "PUT",
    path: "/api/v2.0/imports/robots",
    access: { system: "robot:update" },
    audit: "robot",
    schema: { body: robotImportSchema, reply: importedAccountSchema },
    async handle(context, request) {
      const caller = admit(request, request.body.secret_hash);
      if (!caller.ok) return caller.error;
      const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
      const imported = await importRobot(context.store, request.body, by);
      if (!imported.ok) {
        if (imported.error.code !== "robot-unknown") return commitFailed(imported.error);
        return failed("not-found", "robot not found; create it first");
      }
      context.auth.forgetWrong();
      return reply(200, imported.value);
    },
  }),
];

/** Checks the caller and the hash, and returns the caller's user ID. */
function admit({ identity }: ApiRequest, hash: string | undefined): Result<number, ApiReply> {
  if (identity.type !== "user" || !identity.admin) {
    return err(failed("forbidden", "only an administrator can import accounts"));
  }
  const denied = denyIfExpiring(identity, "import accounts");
  if (denied !== null) return err(denied);
  if (hash === undefined || parseImportedHash(hash) !== null) return ok(identity.id);
  const rule =
    "the hash must be a PHC string of pbkdf2-sha1 or pbkdf2-sha256, with at most " +
    `${iterationsMax} iterations and a 16-byte result`;
  return err(failed("bad-request", rule));
}

async function putUser(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiUserImport>,
): Promise<ApiReply<ApiImportedAccount>> {
  const given = { ...request.body, username: request.body.username.normalize("NFC") };
  const caller = admit(request, given.password_hash);
  if (!caller.ok) return caller.error;
  if ([given.password_hash, given.ldap, given.oidc].filter(Boolean).length > 1) {
    return failed("bad-request", "give only one of password_hash, ldap and oidc");
  }
  const external = await externalIdOf(context, given);
  if (!external.ok) return external.error;
  const imported = await importUser(context, {
    given,
    external: external.value,
    actor: actorOf(request.identity),
    actorId: caller.value,
    nowMs: context.env.clock.now(),
  });
  if (!imported.ok) return userFailed(imported.error);
  context.auth.forgetWrong();
  return reply(200, imported.value);
}

/** Checks the name of a new user, and returns the identity at the login provider, if any. */
async function externalIdOf(
  context: Context,
  { username, origin, ldap, oidc, dry_run: isDryRun }: ApiUserImport,
): Promise<Result<ExternalId | undefined, ApiReply>> {
  const known = await read(context, (reader) => findUser(reader, username));
  if (known?.imported?.origin === origin) return ok(known.external);
  const problem = newNameProblem(username, await context.auth.configuration(), importedNameProblem);
  if (problem !== null) return err(failed("bad-request", problem));
  if (oidc !== undefined) {
    return ok({ provider: "oidc", issuer: issuerName(oidc.issuer), subject: oidc.subject });
  }
  if (!ldap) return ok(undefined);
  const current = await context.auth.external.active();
  const found = await current?.provider.lookUp?.(current.configuration, username);
  if (found?.status === "active") {
    const { subject, entry } = found.profile;
    return ok({ ...ldapSource, subject, ...(entry && { entry }) });
  }
  if (found?.status === "unknown") {
    return err(failed("not-found", "the LDAP directory has no enabled user of this name"));
  }
  // A dry run usually comes before the directory is configured.
  if (found === undefined && isDryRun) return ok({ ...ldapSource, subject: "" });
  const reason = found?.reason ?? "auth_mode is not ldap_auth";
  return err(failed("precondition", `cannot search the LDAP directory: ${reason}`));
}
