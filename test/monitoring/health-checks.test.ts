// The reference page and the portal agree with the health checks that the code declares.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isRewriting } from "../compatibility/released-names.ts";
import { root } from "../harness/root.ts";
import { collectHealthChecks, type DeclaredCheck } from "./health-checks.ts";

const sections = ["Registry", "The way in, from the client", "Swarm", "Key-value store"] as const;

function sectionOf({ name, file }: DeclaredCheck): (typeof sections)[number] {
  if (name.startsWith("kv-")) return "Key-value store";
  if (/^(?:swarm|agent)-/.test(name)) return "Swarm";
  return file.startsWith("cli/") ? "The way in, from the client" : "Registry";
}

function renderTable(section: string, checks: readonly DeclaredCheck[]): string {
  const rows = checks
    .filter((check) => sectionOf(check) === section)
    .map(({ name, severity, description, remedy }) => {
      const cells = [`\`${name}\``, severity, description, remedy];
      return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`;
    });
  const head = "| Check | Severity | Finding | Remedy |\n|---|---|---|---|\n";
  return `\n## ${section}\n\n${head}${rows.join("")}`;
}

test("docs/reference/health.md is up to date", async () => {
  const checks = await collectHealthChecks();
  const file = join(root, "docs/reference/health.md");
  const [introduction] = readFileSync(file, "utf8").split("\n## ");
  const page = introduction + sections.map((section) => renderTable(section, checks)).join("");
  if (isRewriting) writeFileSync(file, page);
  const isFresh = readFileSync(file, "utf8") === page;
  assert.ok(isFresh, "regenerate it with: npm test -- --rewrite monitoring");
});

test("each check has its own name, and those of servers have a title in each language", async () => {
  const checks = await collectHealthChecks();
  const names = checks.map(({ name }) => name);
  assert.deepEqual(names, [...new Set(names)]);
  const titles = readFileSync(join(root, "packages/portal/src/pages/health/check-titles.ts"));
  for (const { name, title, file } of checks) {
    assert.match(name, /^[a-z]+(?:-[a-z]+)+$/);
    if (file.startsWith("cli/")) continue;
    assert.ok(title !== undefined, `${name} has no title`);
    assert.ok(titles.includes(`"${name}":`), `${name} has no Chinese title in the portal`);
  }
});
