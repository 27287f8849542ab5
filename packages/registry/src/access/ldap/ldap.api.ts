// The routes of /api/v2.0/ldap. Tests and searches work in every `auth_mode`, so that an administrator
// can check the settings before switching to them.

import type { XStatic } from "typebox/schema";
import {
  type ApiLdapGroup,
  type ApiLdapImportFailure,
  type ApiLdapImportRequest,
  type ApiLdapPingRequest,
  type ApiLdapPingResult,
  type ApiLdapUser,
  arrayOf,
  type Configuration,
  ldapGroupSchema,
  ldapImportRequestSchema,
  ldapPingRequestSchema,
  ldapPingResultSchema,
  ldapUserSchema,
  normalizeDn,
  parseServerUrls,
} from "../../base/index.ts";
import { commitFailed, failed, foreignError } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context, ListReply } from "../api/route.ts";
import { reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { groupTypeIds } from "../groups/group.core.ts";
import { readConfigurationSecret } from "../keys/configuration-secrets.ts";
import type { UseDirectory } from "./access.ts";
import type { Directory } from "./directory.ts";
import { ldapSource, profileOf } from "./provider.ts";
import {
  type DirectoryError,
  hasInvalidAdminDn,
  mayUseStoredPassword,
  SearchAccountError,
  SettingsError,
} from "./settings.core.ts";

const base = "/api/v2.0/ldap";

const userQuery = {
  type: "object",
  properties: { username: { type: "string", maxLength: 255 } },
} as const;

const groupQuery = {
  type: "object",
  properties: {
    groupname: { type: "string", maxLength: 255 },
    groupdn: { type: "string", maxLength: 1024 },
  },
} as const;

export const ldapRoutes = [
  route({
    operation: "pingLdap",
    method: "POST",
    path: `${base}/ping`,
    access: { system: "configuration:read" },
    audit: null,
    evenReadOnly: true,
    schema: { body: ldapPingRequestSchema, reply: ldapPingResultSchema },
    handle: ping,
  }),
  route({
    operation: "searchLdapUser",
    method: "GET",
    path: `${base}/users/search`,
    access: { system: "ldap-user:list" },
    schema: { query: userQuery, reply: arrayOf(ldapUserSchema) },
    async handle(context, { query }, useDirectory: UseDirectory) {
      const found = await useDirectory(await context.auth.configuration(), (directory) =>
        directory.searchUsers(query.username?.trim() ?? ""),
      );
      if (!found.ok) return directoryFailed(found.error);
      const users = found.value.map(
        ({ name, realName, email }): ApiLdapUser => ({ username: name, realname: realName, email }),
      );
      return reply(200, users);
    },
  }),
  route({
    operation: "importLdapUser",
    method: "POST",
    path: `${base}/users/import`,
    access: { system: "ldap-user:create" },
    audit: "user",
    schema: { body: ldapImportRequestSchema },
    handle: importUsers,
  }),
  route({
    operation: "searchLdapGroup",
    method: "GET",
    path: `${base}/groups/search`,
    access: { system: "ldap-user:list" },
    schema: { query: groupQuery, reply: arrayOf(ldapGroupSchema) },
    handle: searchGroups,
  }),
];

/** A few entries, because the first may be a disabled user. */
const pingEntriesMax = 20;

/**
 * As in Harbor, a test that fails is a 200 response with the cause. The servers are tested in turn,
 * because failover would hide a broken one. The test succeeds if logins can, so if one server works.
 */
async function ping(
  context: Context,
  { body }: ApiRequest<unknown, unknown, ApiLdapPingRequest | null>,
  useDirectory: UseDirectory,
): Promise<ApiReply<ApiLdapPingResult>> {
  const stored = await context.auth.configuration();
  const tested = testedConfiguration(stored, body ?? {});
  if (hasInvalidAdminDn(tested)) {
    const message =
      "ldap_group_admin_dn must be a DN, such as cn=admins,ou=groups,dc=example,dc=com";
    return reply(200, { success: false, message } satisfies ApiLdapPingResult);
  }
  let password = body?.ldap_search_password ?? "";
  if (password === "" && mayUseStoredPassword(stored, tested)) {
    password = await readConfigurationSecret(context.store, stored, "ldap_search_password");
  }
  // If the list is invalid, `useDirectory` reports why.
  const urls = parseServerUrls(tested.ldap_url)?.map(({ href }) => href) ?? [tested.ldap_url];
  const failures: string[] = [];
  const successes: string[] = [];
  for (const [index, ldap_url] of urls.entries()) {
    const probed = await useDirectory(
      { ...tested, ldap_url },
      (directory) => probe(directory, tested),
      password,
    );
    if (probed.ok) {
      successes.push(
        `connected to ${urls.length === 1 ? "the LDAP server" : ldap_url}${probed.value}`,
      );
      continue;
    }
    failures.push(probed.error.message);
    if (probed.error instanceof SearchAccountError && index < urls.length - 1) {
      failures.push("the remaining servers were not tested, to avoid locking the search account");
      break;
    }
  }
  const result: ApiLdapPingResult = {
    success: successes.length > 0,
    message: [...new Set(failures), ...successes].join("; "),
  };
  return reply(200, result);
}

/** Returns the end of a sentence that starts with "connected to the server". */
async function probe(directory: Directory, tested: Configuration): Promise<string> {
  if (tested.ldap_base_dn === "") return "; ldap_base_dn is not set";
  const [user] = await directory.searchUsers("", pingEntriesMax);
  if (user === undefined)
    return ", but found no users; check ldap_base_dn, ldap_filter and ldap_uid";
  const found = ` and found users, such as ${user.name}`;
  if (!tested.ldap_nested_groups && !tested.ldap_primary_group) return found;
  const member = await directory.findByName(user.name);
  return member === null ? found : `${found} (groups: ${member.groups.length})`;
}

function testedConfiguration(stored: Configuration, given: NonNullable<ApiLdapPingRequest>) {
  return {
    ...stored,
    ldap_url: given.ldap_url?.trim() || stored.ldap_url,
    ldap_search_dn: given.ldap_search_dn?.trim() ?? stored.ldap_search_dn,
    ldap_base_dn: given.ldap_base_dn?.trim() ?? stored.ldap_base_dn,
    ldap_filter: given.ldap_filter ?? stored.ldap_filter,
    ldap_uid: given.ldap_uid?.trim() || stored.ldap_uid,
    ldap_scope: given.ldap_scope ?? stored.ldap_scope,
    ldap_timeout: given.ldap_connection_timeout || stored.ldap_timeout,
    ldap_start_tls: given.ldap_start_tls ?? stored.ldap_start_tls,
    ldap_verify_cert: given.ldap_verify_cert ?? stored.ldap_verify_cert,
  };
}

async function searchGroups(
  context: Context,
  { query }: ApiRequest<unknown, XStatic<typeof groupQuery>>,
  useDirectory: UseDirectory,
): Promise<ListReply<ApiLdapGroup>> {
  const name = query.groupname?.trim() ?? "";
  const dn = name === "" ? (query.groupdn?.trim() ?? "") : "";
  if (dn !== "" && normalizeDn(dn) === null) {
    return failed(
      "bad-request",
      "groupdn must be a DN, such as cn=dev,ou=groups,dc=example,dc=com",
    );
  }
  const found = await useDirectory(await context.auth.configuration(), async (directory) =>
    dn === "" ? directory.searchGroups(name) : [(await directory.findGroup(dn)) ?? []].flat(),
  );
  if (!found.ok) return directoryFailed(found.error);
  if (found.value.length === 0 && name + dn !== "") {
    const remedy = "check the name, ldap_group_base_dn and ldap_group_search_filter";
    return failed("not-found", `LDAP group ${name + dn} not found; ${remedy}`);
  }
  const groups = found.value.map(
    (group): ApiLdapGroup => ({
      group_name: group.name,
      group_type: groupTypeIds.ldap,
      ldap_group_dn: group.dn,
    }),
  );
  return reply(200, groups);
}

/** Imports the users that it can. As in Harbor, the others are listed in a 404 response. */
async function importUsers(
  context: Context,
  { body, identity }: ApiRequest<unknown, unknown, ApiLdapImportRequest>,
  useDirectory: UseDirectory,
): Promise<ApiReply> {
  const configuration = await context.auth.configuration();
  if (configuration.auth_mode !== "ldap_auth") {
    return failed("bad-request", "cannot import LDAP users: set auth_mode to ldap_auth first");
  }
  const failures: ApiLdapImportFailure[] = [];
  let isDown = false;
  for (const uid of new Set(body.ldap_uid_list)) {
    const name = uid.trim();
    // After one failure the rest are not tried, because each would wait for the timeout.
    if (name === "" || isDown) {
      failures.push({ uid, error: name === "" ? "empty_uid" : "failed_search_user" });
      continue;
    }
    const found = await useDirectory(configuration, (directory) => directory.findByName(name));
    if (!found.ok) {
      context.env.log.warn("cannot import LDAP users", { reason: found.error.message });
      isDown = true;
    }
    if (!found.ok || found.value === null) {
      failures.push({ uid, error: found.ok ? "unknown_user" : "failed_search_user" });
      continue;
    }
    const profile = profileOf(found.value);
    const saved = await context.auth.external.importUser(ldapSource, profile, actorOf(identity));
    if (saved.ok) continue;
    if (saved.error.code !== "account-refused") return commitFailed(saved.error);
    failures.push({ uid, error: saved.error.message });
  }
  return failures.length === 0 ? reply(200, null) : foreignError(404, failures);
}

function directoryFailed(error: DirectoryError): ApiReply {
  return failed(error instanceof SettingsError ? "bad-request" : "unavailable", error.message);
}
