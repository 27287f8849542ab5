// Makes mistakes and undoes them in the portal, and confirms each step through the registry. The
// flows build on one another.

import { deepEqual, equal } from "node:assert/strict";
import { changesOf, nodeImagesOf } from "@sampan/oci/model";
import { emptyRetentionPolicy, encodeRetentionRule } from "@sampan/registry/schema";
import { createTestKey } from "@sampan/trust/testing";
import type { Page } from "playwright-core";
import { waitFor } from "../../harness/wait.ts";
import { members } from "./demo/demo.ts";
import { buildDemoImage, buildMultiPlatformImage } from "./demo/images.ts";
import { sign } from "./demo/repositories.ts";
import { artifactPath, type DemoSite } from "./demo/site.ts";
import {
  button,
  choose,
  link,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "./fixture.ts";

const app = "fleet/app";
const good = buildMultiPlatformImage({ name: app, version: "good", runtime: "base" });
const bad = buildDemoImage({ name: app, version: "bad", runtime: "base" });

async function undo(page: Page): Promise<void> {
  await submit(page.getByRole("alert").filter({ has: button(page, "Undo") }), "Undo");
}

async function runRestore(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await button(dialog, "Restore").click();
  await dialog.getByText("Succeeded").waitFor();
  await submit(dialog, "Done");
}

async function expectProd(site: DemoSite, image: typeof good | typeof bad | null): Promise<void> {
  equal(await site.registry.resolve(app, "prod"), image?.manifest.digest ?? null);
}

export const undoFlows: readonly TabCheck[] = [
  {
    name: "undoes a retention execution that wiped a project of signed images",
    user: "developer",
    async run({ page }, { site }) {
      const projectId = await site.create("/projects", { project_name: "fleet" });
      for (const [username, role_id] of Object.entries(members)) {
        await site.create("/projects/fleet/members", { role_id, member_user: { username } });
      }
      await site.registry.push(app, good, "prod");
      await sign(site, app, good.manifest, createTestKey());
      await site.registry.push("fleet/tool", bad, "1.0");
      const only = (pattern: string) => [{ pattern, excludes: false }];
      const rule = encodeRetentionRule({
        template: "latestPushedK",
        amount: 5,
        repositories: only("**"),
        tags: only("release-*"),
        untagged: false,
      });
      const policy = await site.create("/retentions", {
        ...emptyRetentionPolicy(projectId),
        rules: [rule],
      });

      await page.goto("/projects/fleet/retention");
      const confirmation = await openDialog(page, "Run now");
      await confirmation.getByText("from the recycle bin for 7 days").waitFor();
      await submit(confirmation, "Run and delete");
      await button(page, "Undo this execution").click();
      await tableRow(page, app).getByText("prod").waitFor();
      await page.getByRole("dialog").getByRole("alert").getByText("retention").first().waitFor();
      await expectProd(site, null);
      await runRestore(page);
      await site.registry.expectImage(app, "prod", good);
      await site.registry.expectImage("fleet/tool", "1.0", bad);
      equal((await site.api.read<unknown[]>(`${artifactPath(app, "prod")}/accessories`)).length, 1);
      await site.api.send("DELETE", `/retentions/${policy}`);

      await link(page, "Recycle bin").click();
      await page.getByText("The recycle bin is empty").waitFor();
      await tableRow(page, "Undo retention execution").waitFor();
      equal(await button(page, "Empty the bin").count(), 0);
    },
  },
  {
    name: "undoes deletions, rolls a tag back and restores a repository to a time",
    user: "maintainer",
    context: { timezoneId: "UTC" },
    async run({ page }, { site }) {
      await page.goto("/projects/fleet");
      const dialog = await choose(page, app, "Delete");
      await dialog.getByText("from the recycle bin for 7 days").waitFor();
      equal(await dialog.getByRole("checkbox").count(), 0);
      await submit(dialog, "Delete");
      await expectProd(site, null);
      await undo(page);
      await link(page, app).click();
      for (const [item, label] of Object.entries({
        "Remove tag": "Remove",
        "Delete artifact": "Delete",
      })) {
        await submit(await choose(page, "prod", item), label);
        await page.getByText("No tags").waitFor();
        await undo(page);
        await expectProd(site, good);
      }

      await site.registry.push(app, bad, "prod");
      await choose(page, "prod", "Tag history");
      await page.getByRole("button", { name: "Roll back to" }).first().click();
      await submit(dialog, "Roll back");
      await page.getByRole("listitem").first().getByText("Rollback · maintainer").waitFor();
      await expectProd(site, good);

      // The input takes whole seconds, and omits them if they are zero.
      const at = new Date(Math.ceil(Date.now() / 1000) * 1000);
      await waitFor("the next second", async () => Date.now() > at.getTime());
      await site.registry.push(app, bad, "prod");
      await link(page, "app").click();
      await button(page, "Restore to a time").click();
      await dialog.getByLabel("Time").fill(at.toISOString().replace(/(:00)?\.000Z/, ""));
      await tableRow(page, "Set tag").waitFor();
      await runRestore(page);
      await expectProd(site, good);
    },
  },
  {
    name: "reports a conflict in the recycle bin, purges, and turns the bin off and on",
    user: "project-admin",
    async run({ page }, { site }) {
      const dialog = page.getByRole("dialog");
      const dismiss = (text: string) =>
        submit(page.getByRole("alert").filter({ hasText: text }), "Close");
      await site.api.send("DELETE", artifactPath(app, "prod"));
      await site.api.send("DELETE", artifactPath("fleet/tool", "1.0"));
      await site.registry.push(app, bad, "prod");
      await page.goto("/projects/fleet/trash");
      await tableRow(page, "fleet/tool").waitFor();
      await page.getByRole("searchbox", { name: "Filter by repository" }).fill("app:prod");
      await tableRow(page, "fleet/tool").waitFor({ state: "detached" });
      await submit(await openDialog(page, "Restore"), "Restore");
      await dismiss("The tag prod is not restored");
      await expectProd(site, bad);
      await site.registry.expectImage(app, good.manifest.digest, good);

      await link(page, "Recycle bin").click();
      await submit(await choose(page, "1.0", "Delete permanently"), "Delete permanently");
      await dismiss(`By ${app}@`);
      await link(page, "Repositories").click();
      await choose(page, app, "Delete");
      await dialog.getByRole("checkbox", { name: "Delete permanently" }).check();
      await dialog.getByText("This cannot be undone.").waitFor();
      await submit(dialog, "Delete permanently");
      await dismiss("By another project");
      await expectProd(site, null);
      deepEqual(await site.api.read("/projects/fleet/trash"), []);

      await link(page, "Settings").click();
      await (await openDialog(page, "Change period")).getByRole("radio", { name: "Off" }).check();
      await submit(dialog, "Save");
      await link(page, "Repositories").click();
      await (await choose(page, "fleet/tool", "Delete"))
        .getByText("this cannot be undone")
        .waitFor();
      await submit(dialog, "Cancel");
      await link(page, "Settings").click();
      await button(page, "Keep deletions for 7 days").click();
      await page.getByText("from the recycle bin for 7 days").waitFor();
    },
  },
  {
    name: "restores deleted projects, and undoes a replication execution",
    user: "admin",
    async run({ page }, { site, secondSite }) {
      const id = await site.create("/projects", { project_name: "prototype" });
      await page.goto("/projects/prototype/settings");
      await submit(await openDialog(page, "Delete project"), "Delete");
      await undo(page);
      equal((await site.api.read<{ project_id: number }>("/projects/prototype")).project_id, id);

      // The demo has deleted an earlier project of this name.
      await link(page, "Recycle bin").click();
      await textbox(await openDialog(page, "Restore"), "Name").fill("revived");
      await runRestore(page);
      equal((await site.registry.request("GET", "/v2/revived/chat/manifests/0.1.0")).status, 200);

      await site.registry.push(app, good, "prod");
      await secondSite.registry.push("library/app", bad, "prod");
      const policy = await site.api.addPolicy({
        name: "wrong-source",
        direction: "pull",
        endpoint: 1,
        repositories: "library/app",
        namespace: "fleet",
        trigger: "manual",
      });
      const execution = await site.api.replicate(policy);
      await expectProd(site, bad);
      const newer = buildDemoImage({ name: app, version: "newer", runtime: "base" });
      await site.registry.push(app, newer, "prod");
      await page.goto(`/admin/replication/${policy}/executions/${execution.id}`);
      await button(page, "Undo this execution").click();
      await tableRow(page, "The tag prod is not restored").waitFor();
      equal(await button(page, "Restore").isDisabled(), true);
      await page.getByRole("checkbox", { name: "Overwrite newer tags" }).check();
      await runRestore(page);
      await expectProd(site, good);
    },
  },
  {
    name: "names the nodes of a running image before it is deleted or purged",
    user: "admin",
    async run({ page }, { site }) {
      const image = buildDemoImage({ name: "live/app", version: "1", runtime: "base" });
      await site.create("/projects", { project_name: "live" });
      await site.registry.push("live/app", image, "prod");
      const node = "<b>worker</b>";
      const running = nodeImagesOf([{ digest: image.manifest.digest, image: "app", name: "web" }]);
      const reports = [{ node: "live", name: node, ...changesOf(null, running) }];
      await site.api.send("POST", "/running/reports", { reports });
      const confirm = async (row: string, item: string, label: string) => {
        const dialog = await choose(page, row, item);
        await dialog.getByText(`on 1 node: ${node}`).waitFor();
        await submit(dialog, label);
      };
      await page.goto("/projects/live");
      await confirm("live/app", "Delete", "Cancel");
      await link(page, "live/app").click();
      await confirm("prod", "Remove tag", "Cancel");
      await confirm("prod", "Delete artifact", "Delete");
      await page.goto("/projects/live/trash");
      await confirm("prod", "Delete permanently", "Delete permanently");
      deepEqual(await site.api.read("/projects/live/trash"), []);
      await site.api.send("DELETE", "/running/nodes?node=live");
    },
  },
];
