// `sampan group`: the user groups of the LDAP directory or the OIDC provider.

import type { QueryOf } from "@sampan/registry/api";
import type { ApiGroup } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printList, readAll } from "./client/lists.ts";
import { confirm, printDone, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { type Noun, verb } from "./client/verb.ts";

/** Harbor's numbers. */
const typeNames: Readonly<Record<number, string>> = { 1: "ldap", 2: "http", 3: "oidc" };

const groupWord = { "<GROUP>": "the group's name, or its LDAP DN" } as const;

const create = verb<{ dn?: string }>({
  name: "create",
  words: { "<NAME>": "the group name; for OIDC, as in the groups claim" },
  description: "Create a group before any of its users has logged in.",
  options: [{ flags: "--dn <DN>", means: "DN of an LDAP group; without it, an OIDC group" }],
  examples: ["sampan group create platform", "sampan group create qa --dn cn=qa,dc=example,dc=com"],
  async run(call, name) {
    const { dn } = call.options;
    const source = dn === undefined ? { group_type: 3 } : { group_type: 1, ldap_group_dn: dn };
    await call.server.demand("POST /usergroups", { body: { group_name: name, ...source } });
    const text = `created ${dn === undefined ? "OIDC" : "LDAP"} group ${name}`;
    printDone(call, { text, json: { name, dn }, name });
  },
});

const list = verb<{ match?: string }>({
  name: "list",
  description: "List groups.",
  options: [{ flags: "--match <TEXT>", means: "only groups whose name contains this text" }],
  quiet: "the names",
  examples: ["sampan group list", "sampan group list --match dev"],
  run: (call) =>
    printList(call, "GET /usergroups", {
      query: { group_name: call.options.match },
      plural: "groups",
      name: ({ group_name }) => group_name,
      columns: {
        NAME: ({ group_name }) => group_name,
        TYPE: ({ group_type = 0 }) => typeNames[group_type],
        DN: ({ ldap_group_dn }) => ldap_group_dn,
      },
    }),
});

const rename = verb({
  name: "rename",
  words: { ...groupWord, "<NAME>": "the new name" },
  description:
    "Rename a group. The roles of an OIDC group pass to the users whose groups claim has the " +
    "new name.",
  examples: ["sampan group rename platform platform-team"],
  async run(call, group, name) {
    const { id } = await findGroup(call.server, group);
    await call.server.demand("PUT /usergroups/:group", {
      params: { group: id },
      body: { group_name: name },
    });
    printDone(call, { text: `renamed group ${group} to ${name}`, json: { name } });
  },
});

const adopt = verb({
  name: "adopt",
  words: groupWord,
  description:
    "Give a group of an earlier LDAP directory or OIDC issuer, with its roles, to the one in use.",
  examples: ["sampan group adopt cn=qa,dc=example,dc=com"],
  async run(call, name) {
    const group = await findGroup(call.server, name);
    const { id, group_name } = group;
    await call.server.demand("PUT /usergroups/:group", {
      basedOn: group,
      params: { group: id },
      body: { group_name, sampan_issuer: "" },
    });
    printDone(call, { text: `adopted group ${name}`, json: { name } });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: groupWord,
  description: "Delete a group and its roles in all projects.",
  options: [yesOption],
  examples: ["sampan group delete platform --yes"],
  async run(call, name) {
    const { id } = await findGroup(call.server, name);
    await confirm(call, `The group ${name} will lose its roles in all projects.`);
    await call.server.demand("DELETE /usergroups/:group", { params: { group: id } });
    printDone(call, { text: `deleted group ${name}`, json: { name } });
  },
});

export const groupNoun: Noun = {
  name: "group",
  description: "Manage LDAP and OIDC user groups.",
  verbs: [create, list, rename, adopt, remove],
};

const nameCharsMax = 255;

async function findGroup(
  server: ServerClient,
  text: string,
): Promise<Partial<ApiGroup> & { id: number }> {
  const search = (query: QueryOf<"GET /usergroups">) =>
    readAll(server, "GET /usergroups", { query });
  const byDn = text.includes("=") ? await search({ ldap_group_dn: text }) : [];
  // Harbor ignores this filter unless it uses LDAP, and then returns groups without a DN.
  let found = byDn.filter(({ ldap_group_dn: dn = "" }) => dn !== "");
  if (found.length === 0 && text.length <= nameCharsMax) {
    found = (await search({ group_name: text })).filter(({ group_name }) => group_name === text);
  }
  if (found.length > 1) {
    throw new CommandFailure(
      `several groups are named ${text}; give the DN from sampan group list`,
    );
  }
  if (found[0]?.id !== undefined) return { ...found[0], id: found[0].id };
  throw new CommandFailure(`group ${text} not found; see sampan group list`);
}
