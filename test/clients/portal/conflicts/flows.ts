// One administrator works in the browser while another changes the same record. The page must show that
// change and do nothing, and a second attempt must apply only what the first administrator entered.

import { deepEqual, equal, ok } from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { waitFor } from "../../../harness/wait.ts";
import { type DemoSite, password } from "../demo/site.ts";
import { button, type TabCheck, tableRow } from "../fixture.ts";
import {
  contentCases,
  retentionCases,
  ruleCases,
  securityCases,
  settingCases,
  webhookCases,
} from "./project-cases.ts";
import { createRecords, project } from "./records.ts";
import { type ConflictCase, stepsOn } from "./steps.ts";
import { accountCases, remoteCases, systemCases } from "./system-cases.ts";

const conflictText = "this has changed since the page showed it";

/** Later cases build on earlier ones, and the last changes the login provider. */
const groups = [
  webhookCases,
  accountCases,
  ruleCases,
  retentionCases,
  remoteCases,
  securityCases,
  settingCases,
  contentCases,
  systemCases,
];

async function createUser(site: DemoSite, username: string): Promise<number> {
  const user = { username, password, realname: username, email: `${username}@example.com` };
  return site.create("/users", user);
}

/** A short run has only the first group. The API's own tests cover the conditions of every record. */
export const conflictFlow = (isShortRun: boolean): TabCheck => ({
  name: `keeps another administrator's change to ${isShortRun ? "webhooks" : "every kind of record"}`,
  user: null,
  async run(tab, demo) {
    const { site } = demo;
    const id = await createUser(site, "second-admin");
    await site.api.send("PUT", `/users/${id}/sysadmin`, { sysadmin_flag: true });
    await tab.signIn("second-admin", password);
    using records = await createRecords(demo);
    const { page } = tab;
    const steps = stepsOn(page, demo, { ...records, self: `/users/${id}` });
    const chosen = isShortRun ? groups.slice(0, 1) : groups;
    for (const each of chosen.flatMap((casesOf) => casesOf(steps))) {
      await runCase(page, each, { site, settle: tab.settle }).catch((cause: unknown) => {
        throw new Error(`${each.name}: ${cause}`, { cause });
      });
    }
  },
});

async function runCase(
  page: Page,
  each: ConflictCase,
  { site, settle }: { readonly site: DemoSite; settle(): Promise<void> },
): Promise<void> {
  // A repository's time follows its pushes with a delay.
  const read = async (path = each.record) =>
    JSON.stringify(await site.api.read(path), (name, value) =>
      name === "update_time" ? undefined : value,
    );
  const isApplied = async () => {
    // A renamed record does not exist yet.
    const result = await read(each.result).catch(() => null);
    const { has = [], lacks = [] } = each;
    return (
      result !== null &&
      has.every((part) => result.includes(part)) &&
      !lacks.some((part) => result.includes(part))
    );
  };
  if (new URL(page.url(), site.url).pathname !== each.page) await page.goto(each.page);
  await settle();
  await each.prepare?.();
  await settle();
  const input = await valuesIn(page.locator("input, textarea, select"));
  await (typeof each.other === "function"
    ? each.other()
    : site.api.send("PUT", each.record, {
        ...(await site.api.read<object>(each.record)),
        ...each.other,
      }));
  const changed = await read();

  await each.act();
  const alert = page.getByRole("alert").filter({ hasText: conflictText });
  await alert.waitFor();
  await settle();
  const text = await alert.innerText();
  ok(text.includes(each.shows), text);
  equal(await read(), changed);
  if (each.result) ok(!(await isApplied()), "the action has run");
  if (each.types !== undefined) {
    ok(input.includes(each.types), "the case has typed nothing");
    ok((await valuesIn(page.locator("input, textarea, select"))).includes(each.types));
  }
  await closeNotifications(page);

  await (each.again ?? each.act)();
  await waitFor("the second attempt", isApplied);
  await alert.waitFor({ state: "detached" });
  await page.locator("[data-loading]").first().waitFor({ state: "detached" });
  await settle();
  await closeNotifications(page);
}

/** They would cover the buttons of a dialog. */
function closeNotifications(page: Page): Promise<void> {
  return page.evaluate(
    `document.querySelectorAll(".mantine-Notification-closeButton").forEach((each) => each.click())`,
  );
}

function valuesIn(inputs: Locator): Promise<string[]> {
  return inputs.evaluateAll((all) => all.map((each) => (each as { value?: string }).value ?? ""));
}

export const permissionFlow: TabCheck = {
  name: "shows each button with the permission of its own action",
  user: null,
  async run({ page, signIn, settle, allowStatus }, { site }) {
    const name = `${project}-roles`;
    const at = `/projects/${name}`;
    await site.api.send("POST", "/projects", { project_name: name });
    await createUser(site, "narrow");
    const resources = ["robot", "notification-policy", "immutable-tag", "label", "preheat-policy"];
    const permissions = (...actions: string[]) =>
      resources.flatMap((resource) => ["list", ...actions].map((each) => `${resource}:${each}`));
    const role = await site.create("/roles", {
      name: "narrow",
      permissions: permissions("delete"),
    });
    await site.api.send("POST", `${at}/members`, {
      role_id: role,
      member_user: { username: "narrow" },
    });
    const targets = [{ type: "http", address: "https://hooks.invalid/" }];
    await site.api.send("POST", `${at}/webhook/policies`, {
      name: "hook",
      event_types: ["PUSH_ARTIFACT"],
      targets,
    });
    const access = [{ resource: "repository", action: "pull" }];
    await site.api.send("POST", "/robots", {
      name: "ci",
      level: "project",
      duration: -1,
      permissions: [{ kind: "project", namespace: name, access }],
    });
    await signIn("narrow", password);

    // The role cannot read a single record, so the page compares the row of the list.
    // It gets the ETag from a refusal.
    for (const status of [403, 412]) allowStatus(status, /\/(?:robots|policies)\/\d+$/);
    for (const [tab, row] of [
      ["webhooks", "hook"],
      ["robots", "+ci"],
    ] as const) {
      await page.goto(`${at}/${tab}`);
      await tableRow(page, row).getByRole("button", { name: "Actions for" }).click();
      await page.getByRole("menuitem").first().waitFor();
      deepEqual(await page.getByRole("menuitem").allInnerTexts(), ["Delete"]);
      await page.getByRole("menuitem").click();
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
      await tableRow(page, row).waitFor({ state: "detached" });
    }

    const additions = {
      robots: "New robot",
      webhooks: "Add webhook",
      "immutable-tags": "Add rule",
      labels: "New label",
      preheat: "Add policy",
    };
    for (const action of ["delete", "create"]) {
      await site.api.send("PUT", `/roles/${role}`, { permissions: permissions(action) });
      await page.reload();
      for (const [tab, label] of Object.entries(additions)) {
        await page.locator(`a[href="${at}/${tab}"]`).click();
        await page.locator(`a[href="${at}/${tab}"][aria-current]`).waitFor();
        await settle();
        equal(
          await button(page, label).count(),
          Number(action === "create"),
          `${label} with ${action}`,
        );
      }
    }
  },
};
