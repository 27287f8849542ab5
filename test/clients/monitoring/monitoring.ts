// Runs the alert rules and the dashboard's queries in a Prometheus that scrapes real processes.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";
import { waitFor } from "../../harness/wait.ts";
import { alertQueries, alertsFile, dashboardQueries } from "../../monitoring/queries.ts";
import type { Bench, Check, Client } from "../client.ts";
import { type AdminAddresses, startWorkload } from "./workload.ts";

export const monitoring: Client = {
  name: "monitoring",
  needs: [
    { command: "prometheus", packages: ["prometheus"] },
    // Older releases of Debian have promtool in the server's package.
    { command: "promtool", packages: ["promtool", "prometheus"] },
    { command: "skopeo", packages: ["skopeo"] },
  ],
  needsRoot: false,
  onlyWay: "http",
  prepare,
};

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const addresses: AdminAddresses = {
    registry: await freeAddress(),
    agent: await freeAddress(),
    store: await freeAddress(),
  };
  // Prometheus waits 5 s before its first scrape, so it starts first.
  const query = await startPrometheus(bench, addresses);
  const workload = await startWorkload(bench, addresses);
  /** The disk of the machine that runs the test may really be almost full. */
  const activeAlerts = async (): Promise<string> => {
    const series = await query('ALERTS{alertname!~"SampanDiskAlmostFull|SampanHealthFinding"}');
    return series
      .map((labels) => `${labels["alertname"]} ${labels["job"]}`)
      .sort()
      .join(", ");
  };
  const expectAlerts = async (expected: string) =>
    void (await waitFor(`the alerts "${expected}"`, activeAlerts, {
      until: (active) => active === expected,
    }));

  return [
    {
      name: "passes promtool's check and the test cases of the alert rules",
      run: async () => {
        await run("promtool", ["check", "rules", alertsFile]);
        const cases = join(root, "test/clients/monitoring/alert-cases.yaml");
        await run("promtool", ["test", "rules", cases]);
      },
    },
    {
      name: "gets data for every query of the dashboard",
      run: async () => {
        for (const { name, expr } of dashboardQueries()) {
          const filled = expr
            .replace(/\$(job|instance)/g, ".*")
            .replaceAll("$__rate_interval", "1m");
          await waitFor(
            `data in the panel "${name}"`,
            async () => (await query(filled)).length > 0,
          );
        }
      },
    },
    {
      name: "evaluates every rule, and raises no alert while all is well",
      run: async () => {
        for (const { expr } of alertQueries()) await query(expr);
        await expectAlerts("");
      },
    },
    {
      name: "raises alerts when the registry, the store and then the agent stop",
      run: async () => {
        await workload.stopServers();
        const down = "SampanDown registry, SampanDown store";
        await expectAlerts(`SampanAgentsWithoutSupernode agent, ${down}`);
        await workload.stopAgent();
        await expectAlerts(`SampanAgentDown agent, ${down}`);
      },
    },
  ];
}

type Labels = Readonly<Record<string, string>>;

/** Returns a function that runs a query and returns the labels of each series in the result. */
async function startPrometheus(
  bench: Bench,
  addresses: AdminAddresses,
): Promise<(expr: string) => Promise<Labels[]>> {
  const config = {
    global: { scrape_interval: "500ms", evaluation_interval: "250ms" },
    rule_files: [alertsFile],
    scrape_configs: Object.entries(addresses).map(([job, address]) => ({
      job_name: job,
      static_configs: [{ targets: [address] }],
    })),
  };
  const configFile = join(bench.folder, "prometheus.yaml");
  await writeFile(configFile, JSON.stringify(config));
  const listen = await freeAddress();
  const args = [
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${join(bench.folder, "prometheus")}`,
    `--web.listen-address=${listen}`,
  ];
  const daemon = startDaemon("prometheus", args, { logFile: join(bench.folder, "prometheus.log") });
  bench.atEnd(() => daemon.stop());
  await daemon.ready(() => returns200(`http://${listen}/-/ready`));
  return async (expr) => {
    const response = await fetch(`http://${listen}/api/v1/query?query=${encodeURIComponent(expr)}`);
    if (!response.ok) throw new Error(`Prometheus rejected ${expr}: ${await response.text()}`);
    const { data } = (await response.json()) as { data: { result: { metric: Labels }[] } };
    return data.result.map(({ metric }) => metric);
  };
}
