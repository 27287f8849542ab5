// The conflicts over accounts, remote registries and the system's settings.

import { ok } from "node:assert/strict";
import { button, choose, textbox } from "../fixture.ts";
import { at, grant, identity, keep, project } from "./records.ts";
import { type ConflictCase, described, type Steps } from "./steps.ts";

export function accountCases(steps: Steps): ConflictCase[] {
  const { page, dialog, robot, menu, put, typing, confirming } = steps;
  const robotMenu = (item: string) => menu(`robot$${project}+ci`, item);
  const robots = { page: `${at}/robots`, record: robot };
  const editIdentity = async () => {
    await button(await robotMenu("Workload identity")(), "Edit").click();
  };
  const chooseRole = async () => {
    await choose(page, project, "Change role");
    await dialog.getByRole("radio", { name: /^Guest/ }).check();
  };
  const users = { page: "/admin/users", record: steps.user };
  return [
    {
      ...robots,
      name: "a robot",
      ...typing(robotMenu("Edit"), "Description"),
      other: { permissions: grant("pull"), disable: true },
      shows: "removed repository:push",
      has: ["mine", '"disable":true'],
      lacks: ["push"],
    },
    {
      ...robots,
      name: "enabling a robot",
      ...confirming(robotMenu("Enable")),
      other: { description: "leaked" },
      shows: "→ leaked",
      has: ["leaked", '"disable":false'],
    },
    {
      ...robots,
      name: "a workload identity",
      record: `${robot}/workload-identities`,
      ...typing(editIdentity, "Audience"),
      other: put(`${robot}/workload-identities/ci`, identity("release")),
      shows: "added release",
      has: ["mine", "release"],
    },
    {
      name: "a member",
      page: `${at}/members`,
      record: steps.member,
      ...confirming(chooseRole),
      other: { repositories: ["app"] },
      shows: "added app",
      has: ['"guest"', '["app"]'],
    },
    {
      ...users,
      name: "a user",
      ...typing(menu(project, "Edit"), "Full name"),
      ...described,
      other: { comment: "theirs" },
    },
    {
      ...users,
      name: "a promotion",
      ...confirming(menu(project, "Make administrator")),
      other: { comment: "left" },
      shows: "→ left",
      has: ['"sysadmin_flag":true'],
    },
    {
      name: "the own profile",
      page: "/account",
      record: steps.self,
      ...typing(null, "Full name"),
      ...described,
      other: { comment: "theirs" },
    },
    {
      name: "a role",
      page: "/admin/roles",
      record: steps.role,
      ...typing(menu(project, "Edit"), "Description"),
      other: { permissions: ["log:list"] },
      shows: "removed robot:list",
      has: ["mine", "log:list"],
      lacks: ["robot:list"],
    },
    {
      name: "a group",
      page: "/admin/groups",
      record: steps.group,
      ...typing(menu(project, "Rename"), "Name"),
      other: put(steps.group, { group_name: "theirs" }),
      shows: "→ theirs",
      has: ["mine"],
    },
  ];
}

export function remoteCases(steps: Steps): ConflictCase[] {
  const { site, replication, menu, typing } = steps;
  const policies = { page: "/admin/replication", record: replication };
  const instances = "/p2p/preheat/instances";
  const rename = typing(menu(project, "Edit"), "Name");
  return [
    {
      ...policies,
      name: "a replication run",
      ...steps.picking(project, "Run now"),
      other: { dest_namespace: "theirs" },
      shows: "→ theirs",
      result: `/replication/executions?policy_id=${replication.split("/").at(-1)}`,
      has: ["manual"],
    },
    {
      ...policies,
      name: "a replication rule",
      ...typing(menu(project, "Edit"), "Description"),
      other: { enabled: false },
      shows: "yes → no",
      has: ["mine", '"enabled":false'],
    },
    {
      ...policies,
      name: "a replication rule's switch",
      ...steps.picking(project, "Enable"),
      ...described,
      has: ["theirs", '"enabled":true'],
    },
    {
      name: "a registry",
      page: "/admin/registries",
      record: steps.registry,
      ...rename,
      ...described,
      other: () => site.api.send("PUT", steps.registry, described.other),
      has: ["mine", "theirs", "access_secret"],
    },
    {
      name: "a preheat instance, without its password",
      page: "/admin/preheat",
      record: `${instances}/${project}`,
      ...rename,
      async prepare() {
        await rename.prepare();
        await textbox(steps.dialog, "User name").fill("ann");
      },
      ...described,
      result: `${instances}/mine`,
      has: ["theirs", "BASIC"],
    },
  ];
}

export function systemCases({
  page,
  press,
  put,
  typing,
  confirming,
  scheduling,
}: Steps): ConflictCase[] {
  const record = "/configurations";
  const daily = { type: "Daily", cron: "0 1 1 * * *" };
  const schedule = (name: string, path: string, job: string, parameters?: object) => ({
    name,
    page: path,
    record: `/system/${job}/schedule`,
    ...scheduling(press("Edit schedule")),
    other: put(`/system/${job}/schedule`, { schedule: daily, parameters }),
    shows: daily.cron,
    has: ["Weekly"],
  });
  const defaults = { page: "/admin/policies/defaults", record: "/system/policies/defaults" };
  const addRule = async () => {
    await press("Add rule")();
    await textbox(page, "Count").fill("77");
  };
  const ldap = typing(null, "Base DN", "dc=mine");
  return [
    {
      ...defaults,
      name: "a default rule",
      ...confirming(addRule),
      types: "77",
      other: put(defaults.record, { retention_rules: [keep(55)] }),
      shows: "55",
      has: [":55", ":77"],
    },
    {
      ...defaults,
      name: "the default schedule",
      ...scheduling(press("Schedule")),
      other: put(defaults.record, { retention_schedule: daily.cron }),
      shows: daily.cron,
      lacks: [daily.cron],
    },
    schedule("the schedule of garbage collection", "/admin/gc", "gc", { delete_untagged: false }),
    schedule("the schedule of the audit log's purge", "/admin/audit-log/purge", "purgeaudit", {
      audit_retention_hour: 9_600,
      include_event_types: "other",
    }),
    schedule("the schedule of scans", "/admin/security/scanning", "scanAll"),
    {
      name: "the default quota",
      page: "/admin/quotas",
      record,
      ...typing(press("Edit default quota"), "Storage limit", "3"),
      other: put(record, { storage_per_project: 5_000_000_000 }),
      shows: "none → 4.7",
      lacks: ["5000000000"],
    },
    {
      name: "the system's settings",
      page: "/admin/settings",
      record,
      ...typing(null, "Session timeout", "77"),
      other: put(record, { session_timeout: 55, token_expiration: 44 }),
      shows: "→ 55",
      has: ['"value":77', '"value":44'],
    },
    {
      name: "the authentication settings",
      page: "/admin/authentication",
      record,
      ...ldap,
      async prepare() {
        await page.getByLabel("Provider", { exact: true }).selectOption("ldap_auth");
        ok(await button(page, "Save").isDisabled(), "a provider without a server can be saved");
        await textbox(page, "LDAP URL").fill("ldap://127.0.0.1:1");
        await ldap.prepare();
      },
      other: put(record, { ldap_filter: "(cn=theirs)" }),
      shows: "(cn=theirs)",
      has: ["dc=mine", "(cn=theirs)"],
    },
  ];
}
