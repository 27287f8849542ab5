// For every kind of editable record: what an administrator does on its page, and what another one changes
// in the meantime. conflict-flows.ts runs them in this order.

import { ok } from "node:assert/strict";
import type { Page } from "playwright-core";
import {
  at,
  grant,
  identity,
  keep,
  project,
  type Records,
  selectors,
  signer,
} from "./conflict-records.ts";
import type { Demo } from "./demo/demo.ts";
import { button, choose, textbox } from "./fixture.ts";

export interface ConflictCase {
  readonly name: string;
  readonly page: string;
  /** The record's path in the API. */
  readonly record: string;
  /** Waits until the page shows the record, opens the form and fills it in. */
  readonly prepare: () => Promise<unknown>;
  /** A value that `prepare` enters, and that the conflict must not discard. */
  readonly types?: string;
  /** The fields that the other administrator replaces, or the whole change. */
  readonly other: object | (() => Promise<unknown>);
  readonly act: () => Promise<unknown>;
  /** The second attempt, if it is not `act`. */
  readonly again?: () => Promise<unknown>;
  /** A part of the description of the other administrator's change. */
  readonly shows: string;
  /** What the JSON at `result`, or else of the record, has and lacks after the second attempt. */
  readonly has?: readonly string[];
  readonly lacks?: readonly string[];
  readonly result?: string;
}

function stepsOn(page: Page, demo: Demo, records: Records) {
  const dialog = page.getByRole("dialog");
  const press = (name: string) => () => button(page, name).last().click();
  const menu = (row: string, item: string) => () => choose(page, row, item);
  const put = (path: string, body: object) => () => demo.site.api.send("PUT", path, body);
  /** Opens a form, enters the text and saves. */
  const typing = (open: (() => Promise<unknown>) | null, label: string, types = "mine") => ({
    types,
    act: open
      ? () => button(dialog, "Save").click()
      : () => button(page.locator("form").filter({ has: textbox(page, label) }), "Save").click(),
    async prepare() {
      await open?.();
      await textbox(open ? dialog : page, label).fill(types);
    },
  });
  const confirming = (prepare: () => Promise<unknown>) => ({
    prepare,
    act: () => dialog.locator("[type=submit]").click(),
  });
  const picking = (row: string, item: string) => ({
    prepare: () => button(page, `Actions for ${row}`).waitFor(),
    act: menu(row, item),
  });
  const flipping = (name: string) => ({
    prepare: () => page.getByRole("switch", { name }).waitFor({ state: "attached" }),
    act: () => page.getByRole("switch", { name }).dispatchEvent("click"),
  });
  const scheduling = (open: () => Promise<unknown>) => ({
    ...confirming(async () => {
      await open();
      await dialog.getByLabel("Schedule", { exact: true }).selectOption("Weekly");
    }),
    types: "Weekly",
  });
  return {
    ...demo,
    ...records,
    page,
    dialog,
    press,
    menu,
    put,
    typing,
    confirming,
    flipping,
    picking,
    scheduling,
  };
}

type Steps = ReturnType<typeof stepsOn>;

export function conflictCases(page: Page, demo: Demo, records: Records): ConflictCase[] {
  const steps = stepsOn(page, demo, records);
  return [
    ...webhookCases(steps),
    ...accountCases(steps),
    ...ruleCases(steps),
    ...retentionCases(steps),
    ...remoteCases(steps),
    ...securityCases(steps),
    ...settingCases(steps),
    ...contentCases(steps),
    ...systemCases(steps),
  ];
}

/** The usual case: the user edits one field, and the other administrator the description. */
const described = { other: { description: "theirs" }, shows: "→ theirs", has: ["theirs", "mine"] };

function webhookCases({
  webhook,
  systemWebhook,
  webhookTarget,
  menu,
  typing,
  flipping,
  confirming,
}: Steps): ConflictCase[] {
  const moved = (path: string) => ({
    targets: [{ type: "http", address: `${webhookTarget.url}/${path}`, secret: path }],
  });
  const common = { page: `${at}/webhooks`, record: webhook };
  const edit = menu("notify", "Edit");
  return [
    {
      ...common,
      name: "a webhook's switch",
      ...flipping("Enabled"),
      other: moved("first"),
      shows: "/first",
      has: ['"enabled":true', "/first", '"has_secret":true'],
    },
    {
      ...common,
      name: "a webhook",
      ...typing(edit, "Description"),
      other: { ...moved("second"), enabled: false },
      shows: "/second",
      has: ["mine", '"enabled":false', "/second", '"has_secret":true'],
    },
    {
      ...common,
      name: "a webhook's deletion",
      ...confirming(menu("notify", "Delete")),
      other: { description: "needed" },
      shows: "mine → needed",
      result: `${at}/webhook/policies`,
      lacks: ["notify"],
    },
    {
      name: "a system webhook",
      page: "/admin/webhooks",
      record: systemWebhook,
      ...typing(menu(project, "Edit"), "Name"),
      ...described,
    },
  ];
}

function accountCases(steps: Steps): ConflictCase[] {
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

function ruleCases({ immutable, label, menu, put, typing, flipping }: Steps): ConflictCase[] {
  const rules = { page: `${at}/immutable-tags`, record: `${at}/immutabletagrules` };
  const rule = (repositories: string, tags = "stable") =>
    put(immutable, { id: Number(immutable.split("/").at(-1)), ...selectors(tags, repositories) });
  const policies = { page: `${at}/preheat`, record: `${at}/preheat/policies/warm` };
  return [
    {
      ...rules,
      name: "an immutability rule",
      ...typing(menu("**:stable", "Edit"), "Tags"),
      other: rule("theirs"),
      shows: "** → theirs",
      has: ["mine", "theirs"],
    },
    {
      ...rules,
      name: "an immutability rule's switch",
      ...flipping("Rule"),
      other: rule("more"),
      shows: "theirs → more",
      has: ["more", '"disabled":true'],
    },
    {
      name: "a label",
      page: `${at}/labels`,
      record: label,
      ...typing(menu("approved", "Edit"), "Name"),
      ...described,
    },
    {
      ...policies,
      name: "a preheat policy's switch",
      ...flipping("Enabled"),
      ...described,
      has: ["theirs", '"enabled":true'],
    },
    {
      ...policies,
      name: "a preheat policy",
      ...typing(menu("warm", "Edit"), "Tags"),
      other: { enabled: false },
      shows: "yes → no",
      has: ["mine", '"enabled":false'],
    },
  ];
}

function retentionCases({
  page,
  retention,
  press,
  menu,
  typing,
  flipping,
  confirming,
  scheduling,
}: Steps): ConflictCase[] {
  const common = { page: `${at}/retention`, record: retention };
  const run = confirming(press("Run now"));
  return [
    {
      ...common,
      name: "a retention rule",
      ...typing(menu("Rule 1", "Edit"), "Count", "7"),
      other: { rules: [keep(5, "theirs")] },
      shows: "** → theirs",
      has: ['"latestPushedK":7', "theirs"],
    },
    {
      ...common,
      name: "a retention schedule",
      ...scheduling(press("Edit settings")),
      other: { unit: "tag" },
      shows: "artifact → tag",
      has: ['"unit":"tag"', '"cron":"0 '],
    },
    {
      ...common,
      name: "a retention rule's switch",
      ...flipping("Rule 2"),
      async prepare() {
        await press("Add rule")();
        await press("Add")();
        await page.getByRole("dialog").waitFor({ state: "detached" });
      },
      other: { rules: [keep(5), keep(9, "x")] },
      shows: "10 → 9",
      has: ['"latestPushedK":5', '"disabled":true'],
    },
    {
      ...common,
      name: "a retention run",
      ...run,
      other: { rules: [keep(4)] },
      shows: "Most recently pushed",
      result: `${retention}/executions`,
      has: ['"dry_run":false'],
    },
  ];
}

function remoteCases(steps: Steps): ConflictCase[] {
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

function securityCases(steps: Steps): ConflictCase[] {
  const { site, page, dialog, scanner, press, menu, put, typing, confirming } = steps;
  const security = { page: `${at}/security`, record: at };
  const allow = (path: string) => () =>
    site.api.send("PATCH", `${path}/CVEAllowlist`, {
      add: [{ cve_id: "CVE-2020-1111", reason: "theirs" }, { cve_id: "CVE-2020-2222" }],
    });
  const allowing = (open: () => Promise<unknown>) => ({
    ...typing(open, "Vulnerability IDs", "CVE-2020-1111"),
    shows: "theirs",
    has: ["CVE-2020-1111", "CVE-2020-2222"],
  });
  const useOwnList = async () => {
    await press("Edit allowlist")();
    await dialog.getByRole("radio").last().check();
  };
  const choosing = (label: string, types: string) => ({
    types,
    act: press("Save"),
    prepare: () => page.getByLabel(label, { exact: true }).selectOption(types),
  });
  const threshold = (path: string) => ({
    ...choosing("Lowest severity that blocks", "critical"),
    other: put(path, { metadata: { severity: "medium", prevent_vul_unrated: "block" } }),
    shows: "→ medium",
    has: ['"severity":"critical"', '"prevent_vul_unrated":"block"'],
  });
  const replaceSigner = async () => {
    await site.api.send("DELETE", `${at}/signers/release`);
    await site.api.send("POST", `${at}/signers`, signer());
  };
  return [
    { ...security, name: "a project's pull policy", ...threshold(at) },
    { ...security, name: "a project's allowlist", ...allowing(useOwnList), other: allow(at) },
    {
      ...security,
      name: "a project's scanner",
      record: `${at}/scanner`,
      act: press("Save"),
      prepare: () => page.getByLabel("Scanner", { exact: true }).selectOption({ label: project }),
      other: put(`${at}/scanner`, { uuid: scanner }),
      shows: `→ ${project}`,
      has: [project],
    },
    {
      name: "a signer's removal",
      page: `${at}/signers`,
      record: `${at}/signers`,
      ...confirming(press("Remove release")),
      other: replaceSigner,
      shows: "Fingerprint",
      lacks: ['"name":"release"'],
    },
    {
      name: "a scanner",
      page: "/admin/security/scanners",
      record: `/scanners/${scanner}`,
      ...typing(menu(project, "Edit"), "Name"),
      ...described,
    },
    {
      name: "the system's allowlist",
      page: "/admin/security/allowlist",
      record: "/system/CVEAllowlist",
      ...allowing(press("Edit allowlist")),
      other: allow("/system"),
    },
    {
      name: "the default pull policy",
      page: "/admin/policies/defaults",
      record: "/system/policies/defaults",
      ...threshold("/system/policies/defaults"),
    },
  ];
}

function settingCases(steps: Steps): ConflictCase[] {
  const { dialog, press, put, typing, flipping, confirming } = steps;
  const settings = { page: `${at}/settings`, record: at };
  const cache = { page: `${at}-cache/settings`, record: `${at}-cache` };
  const all = `${at}-all`;
  const choosePeriod = async () => {
    await press("Change period")();
    await dialog.getByRole("radio", { name: "for a period" }).check();
  };
  return [
    {
      ...settings,
      name: "a quota",
      record: steps.quota,
      ...typing(press("Change quota"), "Storage limit", "3"),
      other: put(steps.quota, { hard: { storage: 5_000_000_000 } }),
      shows: "none → 4.7",
      lacks: ["5000000000", '"storage":-1'],
    },
    {
      ...settings,
      name: "a recycle bin's period",
      ...typing(choosePeriod, "Period", "9d"),
      other: put(at, { metadata: { trash_retention: "30d" } }),
      shows: "→ 30d",
      has: ["9d"],
    },
    {
      ...settings,
      name: "the switch of lazy pulls",
      ...flipping("Convert each pushed image"),
      other: put(at, { metadata: { lazy_pull: "estargz" } }),
      shows: "→ estargz",
      again: () => steps.page.getByRole("switch", { checked: true }).dispatchEvent("click"),
      has: ['"lazy_pull":"off"'],
    },
    {
      ...settings,
      name: "a project's visibility",
      ...confirming(press("Make public")),
      other: put(at, { metadata: { internal: "true" } }),
      shows: "Private → Internal",
      has: ['"public":"true"'],
    },
    {
      ...cache,
      name: "a proxy cache",
      ...typing(null, "Concurrent downloads", "7"),
      other: put(cache.record, { metadata: { max_upstream_conn: "3", proxy_speed_kb: "900" } }),
      shows: "→ 3",
      has: ['"max_upstream_conn":"7"', '"900"'],
    },
    {
      name: "a virtual project",
      page: `${all}/settings`,
      record: all,
      prepare: () => button(steps.page, "Save").waitFor(),
      act: press("Save"),
      other: put(all, { virtual_members: [project, `${project}-cache`] }),
      shows: `added ${project}-cache`,
      has: [`${project}-cache`],
    },
  ];
}

function systemCases({ page, press, put, typing, confirming, scheduling }: Steps): ConflictCase[] {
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

function contentCases({
  site,
  page,
  push,
  press,
  menu,
  typing,
  confirming,
}: Steps): ConflictCase[] {
  const app = `${at}/repositories/app`;
  const artifact = `${app}/artifacts/3`;
  const editDescription = async () => {
    await page.getByRole("link", { name: "Description" }).click();
    await press("Edit description")();
  };
  return [
    {
      name: "a repository's description",
      page: app,
      record: app,
      ...typing(editDescription, "Description"),
      ...described,
      has: ["mine"],
    },
    {
      name: "an artifact's deletion",
      page: app,
      record: `${artifact}/tags`,
      ...confirming(async () => {
        await page.goto(app);
        await menu("3", "Delete")();
      }),
      other: () => site.api.send("POST", `${artifact}/tags`, { name: "prod" }),
      shows: "added prod",
      result: `${app}/artifacts`,
      lacks: ["prod"],
    },
    {
      name: "a repository's deletion",
      page: at,
      record: app,
      ...confirming(menu(`${project}/app`, "Delete")),
      other: () => push(`${project}/app`, "4"),
      shows: "Artifacts",
      result: `${at}/repositories`,
      lacks: ["/app"],
    },
  ];
}
