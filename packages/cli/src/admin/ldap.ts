// `sampan ldap`: tests the connection to the LDAP directory, searches it and imports its users.

import type { ApiLdapImportFailure } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printable, printJson } from "../output.ts";
import { printRows } from "./client/lists.ts";
import { printDone } from "./client/results.ts";
import { type Noun, verb } from "./client/verb.ts";

/** The server limits each operation by `ldap_timeout`, and its message says more than ours. */
const slow = { timeoutMs: 600_000 };

const ping = verb({
  name: "ping",
  description:
    "Test the stored LDAP settings. The registry connects to each LDAP server, binds as the " +
    "search account and searches for a user. The test fails if no server works.",
  notes: "To change the settings, use sampan config set.",
  examples: ["sampan ldap ping"],
  async run(call) {
    const { body } = await call.server.demand("POST /ldap/ping", { body: {}, ...slow });
    const { success, message } = body ?? {};
    if (success !== true) throw new CommandFailure(printable(message ?? "the LDAP test failed"));
    printDone(call, { text: message ?? "the LDAP test succeeded", json: body });
  },
});

const users = verb({
  name: "users",
  words: { "[NAME]": "the exact user name; default: all users" },
  description: "List users in the directory. At most 1,000 are shown.",
  quiet: "the names",
  examples: ["sampan ldap users", "sampan ldap users alice"],
  async run(call, username?: string) {
    const { body } = await call.server.demand("GET /ldap/users/search", {
      query: { username },
      ...slow,
    });
    await printRows(call, [Array.isArray(body) ? body : []], {
      plural: "LDAP users",
      whenEmpty: "no LDAP user matches; check ldap_uid, ldap_base_dn and ldap_filter",
      name: (user) => user.username,
      columns: {
        NAME: (user) => user.username,
        "REAL NAME": (user) => user.realname,
        EMAIL: (user) => user.email,
      },
    });
  },
});

const groups = verb<{ dn?: string }>({
  name: "groups",
  words: { "[NAME]": "the exact group name; default: all groups" },
  description: "List groups in the directory. At most 1,000 are shown.",
  options: [{ flags: "--dn <DN>", means: "find the group by its distinguished name" }],
  quiet: "the distinguished names",
  examples: ["sampan ldap groups", "sampan ldap groups --dn cn=dev,ou=groups,dc=example,dc=com"],
  async run(call, groupname?: string) {
    const { dn: groupdn } = call.options;
    if (groupname !== undefined && groupdn !== undefined) {
      throw new CommandFailure("pass either a group name or --dn", 2);
    }
    const { body } = await call.server.demand("GET /ldap/groups/search", {
      query: { groupname, groupdn },
      ...slow,
    });
    await printRows(call, [Array.isArray(body) ? body : []], {
      plural: "LDAP groups",
      whenEmpty: "no LDAP group matches; check ldap_group_base_dn and ldap_group_search_filter",
      name: (group) => group.ldap_group_dn,
      columns: { NAME: (group) => group.group_name, DN: (group) => group.ldap_group_dn },
    });
  },
});

const importUsers = verb({
  name: "import",
  words: { "<NAME...>": "user names in the directory" },
  description:
    "Create accounts for directory users. Without this, an account is created when its user " +
    "first logs in or is added to a project.",
  examples: ["sampan ldap import alice bob"],
  async run(call, ...words) {
    const names = [...new Set(words.flat())];
    const request = { ldap_uid_list: names };
    const response = await call.server.ask("POST /ldap/users/import", { body: request, ...slow });
    // If some users cannot be imported, the status is 404 and the body lists them.
    const isPartial = response.status === 404 && Array.isArray(response.body);
    if (response.status !== 200 && !isPartial) throw call.server.refused(response);
    const failed: ApiLdapImportFailure[] = Array.isArray(response.body) ? response.body : [];
    const imported = names.filter((name) => !failed.some(({ uid }) => uid === name));
    if (call.options.json === true) printJson(call.terminal, { imported, failed });
    else for (const name of imported) call.terminal.out(`imported user ${printable(name)}\n`);
    if (failed.length === 0) return;
    const causes = failed.map(({ uid, error }) => `${uid}: ${explanations.get(error) ?? error}`);
    throw new CommandFailure(printable(`cannot import ${causes.join("; ")}`));
  },
});

/** Harbor's codes for a failed import. */
const explanations = new Map([
  ["empty_uid", "the name is empty"],
  ["unknown_user", "the directory does not have exactly one enabled user with this name"],
  ["failed_search_user", "the directory search failed; see sampan ldap ping"],
]);

export const ldapNoun: Noun = {
  name: "ldap",
  description: "Test and search the LDAP directory, and import its users.",
  verbs: [ping, users, groups, importUsers],
};
