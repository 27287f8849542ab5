// Works with the vulnerability report of an image: severities, the allowlist and exports.

import { deepEqual, equal, match } from "node:assert/strict";
import { type ApiProject, type ApiReport, allowlistEntriesOf } from "@sampan/registry/schema";
import { waitFor } from "../../harness/wait.ts";
import { buildDemoImage } from "./demo/images.ts";
import { artifactPath } from "./demo/site.ts";
import {
  button,
  downloaded,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "./fixture.ts";

export const reportFlow: TabCheck = {
  name: "names severities, allowlists a finding from its row, and exports the report",
  user: "admin",
  context: { timezoneId: "UTC" },
  async run({ page }, { site }) {
    const { api, registry } = site;
    const name = "triage/app";
    const metadata = {
      prevent_vul: "true",
      severity: "critical",
      prevent_vul_allow_not_covered: "true",
    };
    await api.send("POST", "/projects", { project_name: "triage", metadata });
    await api.send("PATCH", "/system/CVEAllowlist", {
      add: [{ cve_id: "CVE-2020-1", reason: "shared" }],
    });
    const image = buildDemoImage({ name, version: "1", runtime: "base", isOutdated: true });
    await registry.push(name, image, "1");
    await api.send("POST", `${artifactPath(name, "1")}/scan`, {});
    await site.waitForScan(name, "1");
    const isServed = async () => (await registry.request("HEAD", `/v2/${name}/manifests/1`)).ok;
    equal(await isServed(), false);

    await page.goto("/projects/triage/repositories/app");
    for (const severity of ["High", "Medium", "Low"]) {
      await page
        .getByTitle(`${severity}: 2`)
        .getByText(severity.charAt(0), { exact: true })
        .first()
        .waitFor();
    }

    await page.goto(`/projects/triage/artifacts/app@${image.manifest.digest}?tab=vulnerabilities`);
    const dialog = await openDialog(page, "Allowlist SAMPLE-1001");
    await button(dialog, "Add to allowlist").click();
    await dialog.getByText("This field is required").waitFor();
    const reason = '=1+1 "<b>unused</b>"';
    await textbox(dialog, "Reason").fill(reason);
    await dialog.getByLabel("Expires").fill("2099-01-31");
    await dialog.getByRole("checkbox", { name: "Copy" }).check();
    await submit(dialog, "Add to allowlist");
    await tableRow(page, "SAMPLE-1001").getByText("Allowlisted").waitFor();
    await waitFor("the pull to be allowed", isServed);

    const exported = async (format: string) => {
      await button(page, "Export report").click();
      return downloaded(page.getByRole("menuitem", { name: format }));
    };
    match(
      await exported("CSV"),
      /"SAMPLE-1001",.*"allowlisted","2099-01-31T23:59:59.000Z","'=1\+1 ""<b>/,
    );
    const { vulnerabilities }: ApiReport = JSON.parse(await exported("JSON"));
    deepEqual([vulnerabilities.length, vulnerabilities[0]?.justification], [8, reason]);

    // The editor keeps the reasons, and an entry that was added while it was open.
    await page.goto("/projects/triage/security");
    await tableRow(page, "SAMPLE-1001").getByText(reason).waitFor();
    const editor = await openDialog(page, "Edit allowlist");
    const ids = textbox(editor, "Vulnerability IDs");
    await ids.fill(`${await ids.inputValue()}\nCVE-2020-3`);
    await api.send("PATCH", "/projects/triage/CVEAllowlist", { add: [{ cve_id: "CVE-2020-2" }] });
    await submit(editor, "Save");
    const { cve_allowlist: stored = {} } = await api.read<ApiProject>("/projects/triage");
    deepEqual(
      allowlistEntriesOf(stored).map((entry) => entry.reason ?? entry.id),
      ["shared", "CVE-2020-2", "CVE-2020-3", reason],
    );
  },
};
