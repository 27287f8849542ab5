// Presses the buttons that act on the swarm, the backups and the scrub, and finds them in the audit log.

import { ok } from "node:assert/strict";
import type { ApiBackupStatus } from "@sampan/registry/schema";
import { waitFor } from "../../harness/wait.ts";
import { audit } from "./axe.ts";
import { button, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const actionsFlow: TabCheck = {
  name: "preheats, evicts, invites, backs up and scrubs",
  user: "admin",
  async run(tab, { site, swarm }) {
    const { page } = tab;
    // An earlier flow has restarted a supernode.
    await waitFor("the agents to reconnect", async () => {
      const statuses = await Promise.all(swarm.agents.map((agent) => agent.status()));
      return statuses.every(({ supernodes }) => supernodes.every(({ reachable }) => reachable));
    });
    const dialog = page.getByRole("dialog");
    await page.goto("/admin/p2p");
    await button(page, "Preheat").click();
    await textbox(dialog, "Image").fill(`${site.host}/library/weights:1.0`);
    await button(dialog, "Preheat").click();
    await dialog.getByText(/^Finished on (\d+) of \1 nodes$/).waitFor();
    await button(dialog, "Close").last().click();

    await button(await openDialog(page, "Add a node"), "Create a join token").click();
    await dialog.getByText("shown only once").waitFor();
    const command = await dialog.getByText(/^sampan agent join /).textContent();
    const token = command?.split(" ").at(-1) ?? "";
    ok(token.length > 20);
    await audit(tab);
    await submit(dialog, "Close");

    await submit(await openDialog(page, "Evict west-1"), "Evict");
    await page.getByRole("heading", { name: "Evicted nodes" }).waitFor();
    await page.getByRole("table", { name: "Evicted nodes" }).getByText("west-1").waitFor();
    await submit(await openDialog(page, "Readmit west-1"), "Readmit");
    await page.getByText("Every supernode has readmitted west-1.").waitFor();

    const lastBackup = async () =>
      (await site.api.read<ApiBackupStatus>("/system/backups")).schedule?.last_success?.time;
    const before = await lastBackup();
    await page.goto("/admin/backups");
    await submit(await openDialog(page, "Back up now"), "Back up now");
    await waitFor("the requested backup", async () => (await lastBackup()) !== before);

    await page.goto("/admin/gc");
    await button(page, "Scrub now").click();
    await page.getByText("The scrub has started").waitFor();

    const paths = ["preheats", "join-tokens", "evictions/", "backups/runs", "scrub"];
    const log = await waitFor("the audit entries", async () => {
      const text = JSON.stringify(await site.api.read("/auditlog-exts?page_size=50"));
      return paths.every((path) => text.includes(path)) && text;
    });
    ok(!log.includes(token));
    await page.goto("/admin/audit-log");
    await tableRow(page, "/system/store/scrub").first().waitFor();
  },
};
