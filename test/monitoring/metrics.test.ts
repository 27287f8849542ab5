// The metrics page, the dashboard and the alert rules agree with the metrics that the code declares.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { isRewriting } from "../compatibility/released-names.ts";
import { createSandbox } from "../compatibility/sandbox.ts";
import { root } from "../harness/root.ts";
import { type Catalog, collectCatalog } from "./catalog.ts";
import { alertQueries, dashboardQueries, type Query } from "./queries.ts";

const introduction = `# Metrics

<!-- Generated from the code. To update it, run: npm test -- --rewrite monitoring -->

Each process serves its metrics at \`/metrics\` on its [admin or status port](../reference/network.md#ports).
[Monitoring](../guides/monitoring.md) describes the dashboard and the alerts.

- \`sampan up\` has the metrics of a registry and a supernode, and \`sampan kv up\` those of a store.
  A PD member has only \`sampan_ready\`, \`sampan_health_findings\`, \`sampan_kv_log_backup_lag_seconds\` and
  \`sampan_kv_slow_score\`.
- The \`harbor_*\` metrics need [\`--harbor-metrics\`](../guides/monitoring.md#keep-harbors-dashboards).
- A metric with labels has no samples until its first event.
- Prometheus renames the label \`job\` of \`sampan_job_runs_total\` to \`exported_job\`.
- Every process also has the standard \`process_*\` and \`nodejs_*\` metrics of Node.js.

| Name | Type | Labels | Process | Description |
|---|---|---|---|---|
`;

function renderPage(catalog: Catalog): string {
  const rows = [...catalog]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { type, labels = [], processes, help }]) => {
      const shownLabels = labels.map((label) => `\`${label}\``).join(", ");
      return `| \`${name}\` | ${type} | ${shownLabels} | ${[...processes].sort().join(", ")} | ${help} |\n`;
    });
  return introduction + rows.join("");
}

function matchesOf(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, captured = ""]) => captured);
}

/** Returns the metric names in the sources, whether or not their code has been loaded. */
function namesInSources(): string[] {
  const packages = join(root, "packages");
  // `state` is a client, and names a database in the same way.
  const names = readdirSync(packages).filter((name) => name !== "state");
  return names.flatMap((name) => {
    const folder = join(packages, name, "src");
    return readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts") && !/\.test\.ts$|testing/.test(path))
      .flatMap((path) => matchesOf(readFileSync(join(folder, path), "utf8"), /"(sampan_\w+)"/g));
  });
}

/** Maps the name of each time series to its own labels. */
async function seriesOf(catalog: Catalog): Promise<Map<string, readonly string[]>> {
  const log = { level: "error", format: "json" } as const;
  const env = createNodeEnv({ service: "test", log, processMetrics: { lagLookMs: 1000 } });
  const standard = ["up", ...matchesOf(await env.renderMetrics(), /^# TYPE (\w+)/gm)];
  const series = new Map<string, readonly string[]>(standard.map((name) => [name, []]));
  for (const [name, { type, labels = [] }] of catalog) {
    if (type === "histogram") series.set(`${name}_bucket`, [...labels, "le"]);
    else series.set(name, labels);
  }
  return series;
}

/** Prometheus adds these to every series; `namespace` only on Kubernetes. */
const targetLabels = ["job", "instance", "namespace"];

function unknownNames({ expr, template }: Query, series: Map<string, readonly string[]>): string[] {
  const metrics = matchesOf(expr, /\b((?:sampan|process|nodejs)_\w+|up)\b/g);
  const known = [...targetLabels, ...metrics.flatMap((name) => series.get(name) ?? [])];
  const labels = [
    ...matchesOf(expr, /(\w+)(?:=|!=|=~|!~)"/g),
    ...matchesOf(expr, /\b(?:by|on) \(([^)]*)\)/g).flatMap((list) => list.split(/, */)),
    ...matchesOf(template, /(?:\{\{|\$labels\.)(\w+)/g),
  ];
  return [
    ...(metrics.length === 0 ? [expr] : []),
    ...metrics.filter((name) => !series.has(name)),
    ...labels.filter((label) => !known.includes(label)),
  ];
}

test("the metrics are documented and used correctly", async (context) => {
  const catalog = await collectCatalog(await createSandbox(context));
  const series = await seriesOf(catalog);

  await context.test("the catalog has every metric in the sources", () => {
    assert.deepEqual(
      [...catalog.keys()].filter((name) => !name.startsWith("harbor_")).sort(),
      [...new Set(namesInSources())].sort(),
      "if a metric loads on first use, make collectCatalog use its feature",
    );
  });

  await context.test("docs/reference/metrics.md is up to date", () => {
    const file = join(root, "docs/reference/metrics.md");
    if (isRewriting) writeFileSync(file, renderPage(catalog));
    const isFresh = readFileSync(file, "utf8") === renderPage(catalog);
    assert.ok(isFresh, "regenerate it with: npm test -- --rewrite monitoring");
  });

  await context.test("the dashboard and the alerts use only metrics and labels that exist", () => {
    for (const query of [...dashboardQueries(), ...alertQueries()]) {
      assert.deepEqual(unknownNames(query, series), [], query.name);
    }
  });

  await context.test("a misspelled metric or label is found", () => {
    const expr = 'sum by (job, kin) (sampan_agent_requests_total{code="200"}) / sampan_gone';
    const unknown = unknownNames({ name: "", expr, template: "{{kind}} {{route}}" }, series);
    assert.deepEqual(unknown, ["sampan_gone", "code", "kin", "route"]);
  });
});

test("the guide has a section for each alert", () => {
  const guide = readFileSync(join(root, "docs/guides/monitoring.md"), "utf8");
  const alerts = alertQueries().map(({ name }) => name);
  assert.deepEqual(matchesOf(guide, /^### (Sampan\w+)$/gm), alerts);
});
