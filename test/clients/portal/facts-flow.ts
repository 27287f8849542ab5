// Checks that the pages say what happened, whether it worked, and what a result leaves out.

import { equal, notEqual } from "node:assert/strict";
import type { ApiReplicationExecution } from "@sampan/registry/schema";
import { waitFor } from "../../harness/wait.ts";
import { buildDemoImage } from "./demo/images.ts";
import { button, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const factsFlow: TabCheck = {
  name: "copies only the chosen tag, and shows unscanned images and a failed replication",
  user: "admin",
  async run({ page }, { site }) {
    await site.api.send("POST", "/projects", { project_name: "facts" });
    const image = buildDemoImage({ name: "facts/app", version: "1", runtime: "base" });
    for (const tag of ["chosen", "other"]) await site.registry.push("facts/app", image, tag);
    await page.goto("/projects/facts/repositories/app");
    await tableRow(page, "chosen").getByRole("button", { name: "Actions" }).click();
    await page.getByRole("menuitem", { name: "Copy to another repository" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("Copies the tag chosen with").waitFor();
    await dialog.getByLabel("Project").first().fill("facts");
    await textbox(dialog, "Repository").fill("copy");
    await submit(dialog, "Copy");
    notEqual(await site.registry.resolve("facts/copy", "chosen"), null);
    equal(await site.registry.resolve("facts/copy", "other"), null);

    await page.goto("/search?q=CVE-2000-0001");
    await page.getByText("Images without a successful scan").waitFor();

    for (let number = 0; number < 201; number += 1) {
      const path = "/projects/facts/repositories/copy/artifacts/chosen/tags";
      await site.api.send("POST", path, { name: `manifold-${number}` });
    }
    await page.goto("/search?q=manifold");
    await page.getByText("These are only the first 200 matches.").waitFor();
    await button(page, "Show up to 1,000").click();
    await page.getByText("201", { exact: true }).waitFor();

    // Without a login, this registry refuses its own pushes.
    const endpoint = { name: "facts", type: "docker-registry", url: site.url };
    await site.api.send("POST", "/registries", endpoint);
    const [registry] = await site.api.read<{ id: number }[]>("/registries?q=name=facts");
    await site.api.send("POST", "/replication/policies", {
      name: "refused",
      enabled: true,
      dest_registry: { id: registry?.id },
      dest_namespace: "facts/replica",
      filters: [{ type: "name", value: "facts/app" }],
    });
    const [policy] = await site.api.read<{ id: number }[]>("/replication/policies?name=refused");
    await site.api.send("POST", "/replication/executions", { policy_id: policy?.id });
    const { id } = await waitFor("the failure", async () => {
      const path = `/replication/executions?policy_id=${policy?.id}&status=Failed`;
      return (await site.api.read<ApiReplicationExecution[]>(path))[0];
    });
    await page.goto("/admin/jobs");
    await tableRow(page, `#${id} refused`).getByText("Failed", { exact: true }).waitFor();
    await waitFor("the audit entry", async () => {
      return (
        await site.api.read<unknown[]>("/auditlog-exts?q=operation=fail,resource=refused")
      )[0];
    });
    await page.goto("/admin/audit-log?operation=replicate");
    await tableRow(page, `Failed in execution #${id}`).waitFor();
  },
};
