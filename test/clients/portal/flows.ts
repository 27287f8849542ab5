// The main flows of the portal. Each uses the pages as a person would, and then confirms the effect
// through the registry's APIs. The administrator's flows build on one another.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import type { ApiMember } from "@sampan/registry/schema";
import type { Page } from "playwright-core";
import { createRegistryClient } from "../replication/registry-client.ts";
import { buildDemoImage } from "./demo/images.ts";
import { password } from "./demo/site.ts";
import {
  artifactPage,
  button,
  heading,
  link,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "./fixture.ts";

const repository = "billing/invoices";
const image = buildDemoImage({
  name: repository,
  version: "1.0",
  runtime: "node",
  isOutdated: true,
});

async function fillSignInForm(page: Page, username: string, secret: string): Promise<void> {
  await textbox(page, "Username").fill(username);
  await page.getByLabel("Password", { exact: true }).fill(secret);
  await button(page, "Sign in").click();
}

export const flows: readonly TabCheck[] = [
  {
    name: "shows a visitor the public projects, and signs in and out",
    user: null,
    async run({ page, allowStatus, settle }) {
      await page.goto("/");
      await link(page, "library").waitFor();
      equal(await link(page, "shop").count(), 0);
      await link(page.getByRole("banner"), "Sign in").click();

      allowStatus(401, /\/c\/login$/);
      await fillSignInForm(page, "developer", "Wrong-password-1");
      await page.getByText("Wrong username or password.").waitFor();
      await fillSignInForm(page, "developer", password);
      await link(page, "shop").waitFor();

      await settle();
      await button(page, "My account").click();
      await page.getByRole("menuitem", { name: "Sign out" }).click();
      await link(page.getByRole("banner"), "Sign in").waitFor();
      await link(page, "library").waitFor();
      equal(await link(page, "shop").count(), 0);
    },
  },
  {
    name: "creates a project, shows a pushed image and scans it",
    user: "admin",
    async run({ page }, { site }) {
      await page.goto("/projects");
      const dialog = await openDialog(page, "New project");
      await textbox(dialog, "Name").fill("billing");
      await submit(dialog, "Create");
      await page.getByText(`docker push ${site.host}/billing/`).waitFor();

      // The empty project's page notices the push without a reload.
      await site.registry.push(repository, image, "1.0");
      await link(page, repository).click();
      await link(page, "1.0").click();
      await page.getByText(`docker pull ${site.host}/${repository}:1.0`).waitFor();
      await link(page, "Layers").click();
      await tableRow(page, "RUN npm ci --omit=dev").waitFor();

      await link(page, "Vulnerabilities").click();
      await button(page, "Scan").click();
      await tableRow(page, "SAMPLE-1001").getByText("Critical").waitFor();
      await tableRow(page, "SAMPLE-1006").getByText("No fix").waitFor();
      await page.getByLabel("Fixable only").click();
      await tableRow(page, "SAMPLE-1006").waitFor({ state: "detached" });
      await tableRow(page, "SAMPLE-1001").waitFor();
    },
  },
  {
    name: "turns on the vulnerability gate, and shows why a pull is refused",
    user: "admin",
    async run({ page }, { site }) {
      const pull = () => site.registry.request("GET", `/v2/${repository}/manifests/1.0`);
      const imagePage = await artifactPage(site, repository, "1.0");
      equal((await pull()).status, 200);
      await page.goto("/projects/billing/security");
      await page.getByRole("switch", { name: "Block vulnerable images" }).check();
      await page.getByLabel("Lowest severity that blocks").selectOption("high");
      await button(page, "Save").click();
      await page.getByText("You have unsaved changes").waitFor({ state: "detached" });
      equal(await page.getByRole("switch", { name: "Strict coverage" }).isChecked(), true);
      equal(await page.getByLabel("Findings without a rating").inputValue(), "auto");
      const refusal = await pull();
      equal(refusal.status, 412);
      match(await refusal.text(), /vulnerability policy/);

      await page.goto(imagePage);
      await page.getByText("Pulls are blocked by the vulnerability policy").waitFor();
    },
  },
  {
    name: "adds a member, and a robot whose secret works",
    user: "admin",
    async run({ page }, { site }) {
      await page.goto("/projects/billing/members");
      const memberDialog = await openDialog(page, "Add member");
      await memberDialog.getByRole("radio", { name: "Maintainer" }).check();
      await memberDialog.getByLabel("Username").fill("devel");
      await page.getByRole("option", { name: "developer" }).click();
      await submit(memberDialog, "Add");
      await tableRow(page, "developer").waitFor();
      const members = await site.api.read<ApiMember[]>("/projects/billing/members");
      equal(members.find((each) => each.entity_name === "developer")?.role_name, "maintainer");

      await link(page.getByRole("main"), "Robots").click();
      const robotDialog = await openDialog(page, "New robot");
      await textbox(robotDialog, "Name").fill("builder");
      await submit(robotDialog, "Create");
      const secretDialog = page.getByRole("dialog", { name: "Copy the robot's secret" });
      await secretDialog.waitFor();
      const [username = "", secret = ""] = await secretDialog.getByRole("code").allTextContents();
      await submit(secretDialog, "Done");
      await tableRow(page, "builder").waitFor();

      const robot = createRegistryClient(site.url, { username, password: secret });
      equal((await robot.request("GET", `/v2/${repository}/tags/list`)).status, 200);
      ok(!(await robot.request("GET", "/v2/shop/catalog/tags/list")).ok);

      await button(tableRow(page, "builder"), `Actions for ${username}`).click();
      await page.getByRole("menuitem", { name: "Workload identity" }).click();
      await button(page, "New rule").click();
      const ruleDialog = page.getByRole("dialog", { name: "New rule" });
      await textbox(ruleDialog, "Name").fill("releases");
      await textbox(ruleDialog, "Issuer").fill("https://ci.example.com");
      await textbox(ruleDialog, "Required claims").fill("sub=billing/*\nref=main");
      await button(ruleDialog, "Save").click();
      await tableRow(page, "releases").getByText("sub=billing/*").waitFor();
    },
  },
  {
    name: "adds a registry and a replication policy, and runs it",
    user: "admin",
    async run({ page }, { site, secondSite }) {
      await page.goto("/admin/registries");
      const registryDialog = await openDialog(page, "New registry");
      await textbox(registryDialog, "Name").fill("backup");
      await registryDialog.getByLabel("Provider").selectOption("harbor");
      await textbox(registryDialog, "URL").fill(secondSite.url);
      await textbox(registryDialog, "Username").fill("admin");
      await registryDialog.getByLabel("Password or token").fill(password);
      await button(registryDialog, "Test connection").click();
      await registryDialog.getByText("The connection works.").waitFor();
      await submit(registryDialog, "Create");
      await tableRow(page, "backup").waitFor();

      await link(page, "Replication").click();
      const policyDialog = await openDialog(page, "New policy");
      await textbox(policyDialog, "Name").fill("analytics-backup");
      await policyDialog
        .getByLabel("Destination registry")
        .selectOption({ label: `backup (${secondSite.url})` });
      await policyDialog.getByLabel("Trigger").selectOption("manual");
      await textbox(policyDialog, "Repositories").fill("analytics/**");
      await submit(policyDialog, "Create");
      await link(page, "analytics-backup").click();
      await button(page, "Run now").click();
      await tableRow(page, "Succeeded").waitFor();

      const copied = ["analytics/models/recommender", "0.9.2"] as const;
      const digest = await site.registry.resolve(...copied);
      ok(digest !== null);
      equal(await secondSite.registry.resolve(...copied), digest);
    },
  },
  {
    name: "offers a guest only what a guest may do",
    user: "guest",
    async run({ page, settle }) {
      await page.goto("/projects/shop/members");
      await tableRow(page, "project-admin").waitFor();
      equal(await button(page, "Add member").count(), 0);
      equal(await link(page, "Settings").count(), 0);
      equal(await link(page, "Recycle bin").count(), 0);
      equal(await page.getByRole("navigation", { name: "Main navigation" }).count(), 0);

      await link(page, "Repositories").click();
      await link(page, "shop/checkout").click();
      await link(page, "1.7.3").click();
      await link(page, "Vulnerabilities").click();
      await tableRow(page, "SAMPLE-1001").waitFor();
      await settle();
      equal(await button(page, "Scan again").count(), 0);
      equal(await button(page, "Add tag").count(), 0);
      await button(page, "Actions for 1.7.3").click();
      await page.getByRole("menuitem").first().waitFor();
      const actions = await page.getByRole("menuitem").allTextContents();
      deepEqual(actions, ["Tag history", "Copy to another repository"]);
      await page.goto("/projects/shop/history/checkout:latest");
      await page.getByText("In the recycle bin").waitFor();
      equal(await page.getByRole("button", { name: "Roll back" }).count(), 0);

      await page.goto("/admin/users");
      await page.getByText("You cannot view this page").waitFor();
    },
  },
  {
    name: "returns to the same page after the session has expired",
    user: "maintainer",
    async run({ page, allowStatus, settle }) {
      await page.goto("/projects/shop/repositories/storefront");
      await link(page, "2.2.0").waitFor();
      await settle();
      // Ends the session on the server. The browser still sends its cookie, as after an expiry.
      const cookies = await page.context().cookies();
      const cookie = cookies.map(({ name, value }) => `${name}=${value}`).join("; ");
      const headers = { cookie, connection: "close" };
      ok((await fetch(new URL("/c/log_out", page.url()), { headers })).ok);

      allowStatus(401, /\/api\/v2\.0\//);
      await page.getByRole("searchbox", { name: "Filter by tag" }).fill("2.4");
      await page.getByText("Your session has expired.").waitFor();
      await fillSignInForm(page, "maintainer", password);
      await heading(page, "storefront").waitFor();
      await link(page, "2.4.0").waitFor();
      match(page.url(), /\/projects\/shop\/repositories\/storefront\?search=2\.4$/);
    },
  },
  {
    name: "follows a bookmark of Harbor's portal, and names a private project only after sign-in",
    user: null,
    async run({ page, settle }, { site }) {
      await site.create("/projects", {
        project_name: "moved",
        metadata: { harbor_project_id: "71" },
      });
      await page.goto("/harbor/projects/71/robot-account");
      await page.waitForURL(/sign-in/);
      await settle();
      ok(!`${page.url()} ${await page.locator("body").textContent()}`.includes("moved"));
      await fillSignInForm(page, "admin", password);
      await page.waitForURL("**/projects/moved/robots");
    },
  },
];
