// A model that the vulnerability policy blocks is scanned from its page.

import { equal, ok } from "node:assert/strict";
import { buildModel } from "@sampan/oci/testing";
import type { ApiArtifact } from "@sampan/registry/schema";
import { buildDemoImage } from "./demo/images.ts";
import { button, link, type TabCheck, tableRow } from "./fixture.ts";

export const modelFlow: TabCheck = {
  name: "scans a model that the vulnerability policy blocks, and shows its findings",
  user: "admin",
  async run({ page }, { site }) {
    const name = "research/tagger";
    const metadata = { prevent_vul: "true", severity: "high" };
    await site.api.send("POST", "/projects", { project_name: "research", metadata });
    const image = buildDemoImage({ name, version: "1", runtime: "node", isOutdated: true });
    const [packages] = image.layers;
    ok(packages);
    const model = buildModel("docker", { weights: Buffer.from(packages.bytes) });
    const layers = model.layers.map((layer) => ({ ...layer, diffId: layer.digest }));
    await site.registry.push(name, { ...image, ...model, layers }, "1");

    await page.goto(`/projects/research/artifacts/tagger@${model.manifest.digest}`);
    await page.getByText("Pulls are blocked by the vulnerability policy").waitFor();
    equal(await link(page, "Vulnerabilities").count(), 0);
    await button(page, "Scan").click();
    await link(page, "Vulnerabilities").click();
    await tableRow(page, "SAMPLE-1001").waitFor();

    const scanned = await site.api.read<ApiArtifact>(
      "/projects/research/repositories/tagger/artifacts/1?with_scan_overview=true",
    );
    equal(scanned.type, "CNAI");
    ok(scanned.addition_links?.["vulnerabilities"]);
  },
};
