// Follows a finding from the banner to the Health page, mutes it, and sees it clear.

import { deepEqual, equal } from "node:assert/strict";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { button, link, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const healthFlow: TabCheck = {
  name: "shows a health finding, mutes it, and sees it clear",
  user: "admin",
  async run({ page }, { site }) {
    const check = () => site.api.read<ApiHealthReport>("/system/health?refresh=true");
    const metadata = { enable_content_trust: "true" };
    await site.create("/projects", { project_name: "no-signer", metadata });
    await check();
    const [poll] = await Promise.all([page.waitForRequest(/system\/health$/), page.goto("/")]);
    equal(poll.headers()["x-harbor-no-session-renewal"], "true");
    await link(page.getByRole("contentinfo", { name: "Health" }), "How to fix").click();
    const finding = page.getByRole("article", { name: "no-signer notation" });
    await finding
      .getByRole("code")
      .filter({ hasText: /^sampan trust add / })
      .waitFor();
    equal(await link(finding, "Open the page").getAttribute("href"), "/projects/no-signer/signers");

    await button(finding, "Mute").click();
    const dialog = page.getByRole("dialog", { name: "Mute the finding" });
    const reason = "<b>Waiting</b> for the certificate";
    await textbox(dialog, "Reason").fill(reason);
    await submit(dialog, "Mute");
    await button(finding, "Mute").waitFor({ state: "detached" });
    const mutes = (await check()).mutes.map((mute) => [mute.object, mute.reason]);
    deepEqual(mutes, [["no-signer notation", reason]]);
    await button(tableRow(page, reason), "Unmute").click();
    await button(finding, "Mute").waitFor();

    await site.api.send("DELETE", "/projects/no-signer");
    await button(page, "Check now").click();
    await finding.waitFor({ state: "detached" });
  },
};
