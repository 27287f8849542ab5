// Sets minimums and a webhook for the whole system, and checks what a project then shows and sends.

import { ok } from "node:assert/strict";
import { waitFor } from "../../harness/wait.ts";
import { buildDemoImage } from "./demo/images.ts";
import { button, link, openDialog, submit, type TabCheck, textbox } from "./fixture.ts";

export const policiesFlow: TabCheck = {
  name: "sets minimums that a project shows, and follows the link of a Teams message",
  user: "admin",
  async run({ page }, { site, webhookTarget }) {
    await site.api.send("POST", "/projects", { project_name: "governed" });
    await page.goto("/admin/policies");
    const scanOnPush = page.getByRole("switch", { name: "Scan images on push" });
    await scanOnPush.press("Space");
    await button(page, "Save").click();
    await button(page, "Save").waitFor({ state: "detached" });
    const rule = page.getByRole("dialog", { name: "Add rule" });
    await button(page, "Add rule").first().press("Enter");
    await textbox(rule, "Tags").fill("lts-*");
    await submit(rule, "Add");
    await button(page, "Add rule").last().press("Enter");
    await submit(rule, "Add");

    await page.goto("/projects/governed/security");
    const note = page.getByRole("note");
    await note.getByText("Images are scanned on push.").waitFor();
    ok((await scanOnPush.isChecked()) && (await scanOnPush.isDisabled()));
    await link(page, "Immutable tags").click();
    await note.getByText("lts-*").waitFor();
    await link(page, "Retention").click();
    await note.getByText("10 most recently pushed").waitFor();
    const none = { metadata: {}, immutable_rules: [], retention_rules: [] };
    await site.api.send("PUT", "/system/policies/minimums", none);

    await page.goto("/admin/webhooks");
    const dialog = await openDialog(page, "Add webhook");
    await textbox(dialog, "Name").fill("operations");
    await dialog.getByLabel("Backup failed").check();
    await textbox(dialog, "URL").fill(`${webhookTarget.url}/teams`);
    await dialog.getByLabel("Format").selectOption("Teams");
    await submit(dialog, "Add");
    await link(page, "operations").click();
    const image = buildDemoImage({ name: "governed/app", version: "1.0", runtime: "base" });
    await site.registry.push("governed/app", image, "1.0");
    const message = () =>
      webhookTarget.received.find(({ body }) => body.includes("pushed governed/"));
    await waitFor("the message", async () => message() !== undefined);
    await button(page, "Redeliver").first().waitFor();
    await page.goto(JSON.parse(message()?.body ?? "").attachments[0].content.actions[0].url);
    await page.getByRole("heading", { level: 1, name: "1.0" }).waitFor();
  },
};
