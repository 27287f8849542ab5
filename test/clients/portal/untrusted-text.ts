// Checks that markup in a description, an annotation, a label or an advisory does not become HTML.

import { equal } from "node:assert/strict";
import { osvRecord, type TestRecord } from "@sampan/scanner/testing";
import type { Tab } from "./browser.ts";
import { buildDemoImage } from "./demo/images.ts";
import { artifactPath, repositoryPath } from "./demo/site.ts";
import { artifactPage, button, link, type TabCheck, tableRow } from "./fixture.ts";

const markup = (where: string): string => `<img src="/injected" onerror="alert(1)">${where}`;
const scriptUrl = "javascript:alert(1)";
const repository = "sandbox/markup";

/** Matches only the image that the check pushes. */
export const advisoryWithMarkup: TestRecord = osvRecord({
  id: "SAMPLE-9001",
  ecosystem: "npm",
  name: "sample-markup",
  severity: "HIGH",
  fields: { summary: markup("advisory"), references: [{ type: "WEB", url: scriptUrl }] },
});

export const untrustedText: TabCheck = {
  name: "shows markup in untrusted text as text",
  user: "admin",
  async run(tab, { site }) {
    const { page } = tab;
    const image = buildDemoImage({
      name: repository,
      version: "1.0",
      runtime: "node",
      npmPackages: { "sample-markup": "1.0.0" },
      annotations: {
        "org.opencontainers.image.description": markup("annotation"),
        "org.opencontainers.image.url": scriptUrl,
      },
    });
    const path = artifactPath(repository, "1.0");
    const description = [
      "**Markdown works**",
      markup("description"),
      "Score: 68.4<sup>1</sup><!-- a comment -->.",
      "<script>alert(1)</script>",
      `[a link](${scriptUrl})`,
      "![an image](/injected)",
    ].join("\n\n");
    await site.registry.push(repository, image, "1.0");
    await site.api.send("PUT", repositoryPath(repository), { description });
    const label = await site.create("/labels", { name: markup("label"), scope: "g" });
    await site.api.send("POST", `${path}/labels`, { id: label });
    await site.api.send("POST", `${path}/scan`);
    await site.waitForScan(repository, "1.0");

    await page.goto("/projects/sandbox/repositories/markup?tab=description");
    await page.getByRole("strong").filter({ hasText: "Markdown works" }).waitFor();
    await page.getByText("Score: 68.4<sup>1</sup>.").waitFor();
    await page.getByText("<script>alert(1)</script>").waitFor();
    await expectNothingInjected(tab);

    await page.goto(await artifactPage(site, repository, "1.0"));
    await page.getByText(markup("annotation")).first().waitFor();
    await page.getByText(markup("label")).waitFor();
    await expectNothingInjected(tab);

    await link(page, "Vulnerabilities").click();
    await button(tableRow(page, "SAMPLE-9001"), "SAMPLE-9001").click();
    await page.getByRole("dialog").getByText(markup("advisory")).waitFor();
    await expectNothingInjected(tab);
  },
};

async function expectNothingInjected({ page, settle }: Tab): Promise<void> {
  await settle();
  const injected = "[src='/injected'], [onerror], body script:not([src]), [href^='javascript:']";
  equal(await page.locator(injected).count(), 0, `${page.url()} has an injected element`);
}
