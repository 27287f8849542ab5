// Sets up a webhook in the portal, and confirms its deliveries at a real target.

import { deepEqual, match } from "node:assert/strict";
import { waitFor } from "../../harness/wait.ts";
import { buildDemoImage } from "./demo/images.ts";
import { button, link, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const webhookFlow: TabCheck = {
  name: "adds a webhook, shows a failing target, and skips and repeats deliveries",
  user: "admin",
  async run({ page }, { site, webhookTarget }) {
    await site.api.send("POST", "/projects", { project_name: "hooks" });
    await page.goto("/projects/hooks/webhooks");
    const dialog = await openDialog(page, "Add webhook");
    await textbox(dialog, "Name").fill("notify");
    const first = dialog.getByRole("group", { name: "Target 1" });
    await textbox(first, "URL").fill(`${webhookTarget.url}/up`);
    await first.getByLabel("Format").selectOption("CloudEvents");
    await first.getByLabel("Authorization header").fill("Bearer sample");
    await first.getByLabel("HMAC secret").fill("sample-secret");
    await button(dialog, "Add target").click();
    const second = dialog.getByRole("group", { name: "Target 2" });
    await textbox(second, "URL").fill(`${webhookTarget.url}/down`);
    await submit(dialog, "Add");
    await link(page, "notify").click();

    // A new URL needs the credentials again. With the old URL, saving keeps them.
    const edit = await openDialog(page, "Edit webhook");
    const address = textbox(edit, "URL").first();
    await address.fill(`${webhookTarget.url}/moved`);
    await button(edit, "Save").click();
    await edit.getByText("The URL has changed").first().waitFor();
    await address.fill(`${webhookTarget.url}/up`);
    await submit(edit, "Save");

    const image = buildDemoImage({ name: "hooks/app", version: "1.0", runtime: "base" });
    await site.registry.push("hooks/app", image, "1.0");
    await tableRow(page, "/down").getByText("Failing").waitFor();
    await tableRow(page, "/up").getByText("Signed").waitFor();
    await button(tableRow(page, "Succeeded"), "Redeliver").click();
    const received = () => webhookTarget.received.filter(({ path }) => path === "/up");
    await waitFor("the redelivery", async () => received().length === 2);
    const [original, repeated] = received();
    match(original?.body ?? "", /harbor\.artifact\.pushed/);
    match(repeated?.body ?? "", /hooks\/app:1\.0/);
    deepEqual(
      received().map(({ headers }) => headers.authorization),
      ["Bearer sample", "Bearer sample"],
    );

    await button(tableRow(page, "503"), "Skip").click();
    await submit(page.getByRole("dialog", { name: "Skip delivery" }), "Skip delivery");
    await tableRow(page, "Stopped").getByRole("button", { name: "#" }).click();
    const details = page.getByRole("dialog", { name: "Delivery #" });
    await details.getByText('"type": "PUSH_ARTIFACT"').waitFor();
    await details
      .getByText(/\b503\b/)
      .first()
      .waitFor();
  },
};
