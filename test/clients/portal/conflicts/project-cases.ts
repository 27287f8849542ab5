// The conflicts on a project's pages, and on the system's pages that have the same forms.

import { button } from "../fixture.ts";
import { at, keep, project, selectors, signer } from "./records.ts";
import { type ConflictCase, described, type Steps } from "./steps.ts";

export function webhookCases({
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

export function ruleCases({
  immutable,
  label,
  menu,
  put,
  typing,
  flipping,
}: Steps): ConflictCase[] {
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

export function retentionCases({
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

export function securityCases(steps: Steps): ConflictCase[] {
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

export function settingCases(steps: Steps): ConflictCase[] {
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

export function contentCases({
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
