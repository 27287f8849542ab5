// `sampan scan all|status|schedule`: scans of every image in the registry.

import type { ApiScanAllStats } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { parseSchedule, scheduleText, whens } from "../client/recurring.ts";
import { printDone, printObject } from "../client/results.ts";
import type { ServerClient } from "../client/server-client.ts";
import { wholeSeconds } from "../client/times.ts";
import { verb } from "../client/verb.ts";
import { noWaitOption, timeoutOption, type WaitOptions, waitFor } from "./wait.ts";

export const allVerb = verb<WaitOptions & { wait: boolean }>({
  name: "all",
  description: "Scan every image in the registry. Exits with 1 if any scan fails or is stopped.",
  options: [noWaitOption, timeoutOption("no limit")],
  notes: `New advisories reach the reports of scanned images without this command. Use it
for images that were never scanned, and with an external scanner.`,
  examples: ["sampan scan all", "sampan scan all --no-wait"],
  async run(call) {
    const { server, options } = call;
    if (!options.wait) rejectUnused({ "--timeout": options.timeout }, "with --no-wait");
    await server.demand("POST /system/scanAll/schedule", {
      body: { schedule: { type: "Manual" } },
    });
    if (!options.wait) {
      const text = "started a scan of all images; follow it with: sampan scan status";
      printDone(call, { text, json: { ongoing: true } });
      return;
    }
    const stats = await waitFor(call, {
      name: "the scan of all images",
      defaultTimeoutS: Number.POSITIVE_INFINITY,
      read: () => readStats(server),
      progress: (state) => (state.ongoing ? progressText(state) : null),
    });
    printDone(call, { text: progressText(stats), json: stats });
    const failed = stats.total - Number(stats.metrics?.["Success"] ?? 0);
    if (failed > 0) {
      throw new CommandFailure(
        `${failed} of ${stats.total} scans did not succeed; see sampan artifact list --wide`,
      );
    }
  },
});

export const statusVerb = verb({
  name: "status",
  description: "Show the progress of the latest scan of all images.",
  examples: ["sampan scan status"],
  async run(call) {
    const stats = await readStats(call.server);
    const state = stats.ongoing ? "running" : "finished";
    const hasRun = stats.ongoing || stats.trigger !== undefined || stats.total > 0;
    const text = hasRun ? `${state}: ${progressText(stats)}` : "no scan of all images has run";
    printDone(call, { text, json: stats });
  },
});

export const scheduleVerb = verb({
  name: "schedule",
  words: { "[WHEN]": `${whens.join(", ")}, or a cron expression` },
  description: "Show or set the schedule for scanning all images.",
  examples: ["sampan scan schedule", "sampan scan schedule weekly", "sampan scan schedule never"],
  async run(call, when?: string) {
    // The body is empty if there is no schedule.
    const response = await call.server.demand("GET /system/scanAll/schedule");
    const found: Partial<typeof response.body> = response.body ?? {};
    const before = found.schedule ?? null;
    if (when === undefined) {
      const next = wholeSeconds(before?.next_scheduled_time);
      const facts = { starts: scheduleText(before), next };
      printObject(call, { title: "scan schedule", facts, json: found });
      return;
    }
    const schedule = parseSchedule(when);
    const method = before === null ? "POST" : "PUT";
    await call.server.demand(`${method} /system/scanAll/schedule`, { body: { schedule } });
    printDone(call, { text: `set the scan schedule: ${scheduleText(schedule)}`, json: schedule });
  },
});

async function readStats(server: ServerClient): Promise<ApiScanAllStats> {
  return (await server.demand("GET /scans/all/metrics")).body;
}

function progressText({ completed, total, metrics = {} }: ApiScanAllStats): string {
  const states = Object.entries(metrics).filter(([, count]) => count !== 0);
  const details = states.map(([state, count]) => `${state.toLowerCase()}: ${count}`).join(", ");
  return `${completed} of ${total} images done${details === "" ? "" : ` (${details})`}`;
}
