// `sampan scan`: scans images for vulnerabilities and shows the reports.

import { type ArtifactRef, artifactRoute } from "@sampan/registry/api";
import type { ApiArtifact } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { printable, printJson } from "../../output.ts";
import { parseImage } from "../client/names.ts";
import { printDone } from "../client/results.ts";
import { type Call, type Noun, type VerbOption, verb } from "../client/verb.ts";
import { parseSetting } from "../projects/setting-options.ts";
import { affectedVerb, exportVerb, summaryVerb } from "./hub.ts";
import { imagesOf, nameOf, type ReportOptions, readScanned, showReports } from "./report.ts";
import { allVerb, scheduleVerb, statusVerb } from "./scan-all.ts";
import { isInProgress, parseSeverity, scanOf } from "./severity.ts";
import { noWaitOption, timeoutOption, type WaitOptions, waitFor } from "./wait.ts";

const imageHelp = "PROJECT/REPOSITORY[:TAG] or PROJECT/REPOSITORY@DIGEST";
const vulnerabilityScan = { scan_type: "vulnerability" } as const;

const platformOption: VerbOption = {
  flags: "--platform <PLATFORM>",
  means: "only this platform of an index, such as linux/arm64",
};

const reportOptions: readonly VerbOption[] = [
  {
    flags: "--fail-on <SEVERITY>",
    means: "exit with 4 if a vulnerability has this severity or a higher one",
    parse: parseSeverity,
  },
  { flags: "--allow-not-covered", means: "with --fail-on, accept an image that is not covered" },
  {
    flags: "--unrated <CHOICE>",
    means: "with --fail-on, what findings without a rating do: auto (default), block or allow",
    parse: (text) => parseSetting("prevent_vul_unrated", text),
  },
  {
    flags: "--severity <SEVERITY>",
    means: "list only this severity and higher ones; --fail-on ignores this",
    parse: parseSeverity,
  },
  { flags: "--fixable", means: "list and count only vulnerabilities that have a fix" },
  { flags: "--csv", means: "print CSV for a spreadsheet" },
  platformOption,
  timeoutOption("30m"),
];

const reportNotes = `Severities, from the highest: critical, high, medium, low, negligible, unknown.
"unknown" means that there is no rating. --unrated auto fails on such a finding
only if its distribution rates none of its advisories, as SUSE does.
--fail-on does not apply CVE allowlists or VEX statements.

Exit codes:
  1   the scan failed, was stopped or timed out, or there is no report
  4   --fail-on: a vulnerability has that severity or a higher one,
      or --unrated applies
  5   --fail-on: a part of the image was not checked, so it may not be clean`;

const run = verb<ReportOptions & WaitOptions & { wait: boolean }>({
  name: "run",
  words: { "<IMAGE>": imageHelp },
  description: "Scan an image and show its vulnerabilities. For an index, scan every platform.",
  options: [...reportOptions, noWaitOption],
  notes: reportNotes,
  examples: [
    "sampan scan run team-a/app:1.0",
    "sampan scan run team-a/app:1.0 --fail-on high --fixable",
  ],
  async run(call, text) {
    const { server, options } = call;
    checkOptions(options);
    if (!options.wait) {
      const unused = {
        "--fail-on": options.failOn,
        "--severity": options.severity,
        "--fixable": options.fixable,
        "--csv": options.csv,
        "--platform": options.platform,
        "--timeout": options.timeout,
      };
      rejectUnused(unused, "with --no-wait");
    }
    const ref = parseImage(text, server.url);
    // The digest is resolved once, so that the result is for the same image if the tag moves.
    const { digest } = await readScanned(server, ref);
    const started = await server.ask(`POST ${artifactRoute}/scan`, {
      params: { ...ref, reference: digest },
      body: vulnerabilityScan,
    });
    // A conflict means that a scan is in progress, for example one that the push started.
    if (started.status >= 300 && started.status !== 409) throw server.refused(started);
    if (options.wait) return showReports(call, ref, await waitForScan(call, ref, digest));
    const name = nameOf(ref);
    const queued = `queued a scan of ${name}; see the result with: sampan scan show ${name}`;
    printDone(call, { text: queued, json: { artifact: name, digest } });
  },
});

const show = verb<ReportOptions & WaitOptions>({
  name: "show",
  words: { "<IMAGE>": imageHelp },
  description:
    "Show the vulnerabilities of a scanned image. Waits for a scan in progress if there is no " +
    "earlier report, or with --fail-on.",
  options: reportOptions,
  notes: reportNotes,
  examples: [
    "sampan scan show team-a/app:1.0 --severity high",
    "sampan scan show team-a/app:1.0 --json | jq '.images[].vulnerabilities[].id'",
  ],
  async run(call, text) {
    checkOptions(call.options);
    const ref = parseImage(text, call.server.url);
    let artifact = await readScanned(call.server, ref);
    const scan = scanOf(artifact);
    const needsResult = scan?.summary === undefined || call.options.failOn !== undefined;
    if (scan !== undefined && isInProgress(scan) && needsResult) {
      artifact = await waitForScan(call, ref, artifact.digest);
    }
    await showReports(call, ref, artifact);
  },
});

const stop = verb<{ all?: boolean }>({
  name: "stop",
  words: { "[IMAGE]": imageHelp },
  description: "Stop the scan of an image, or the scan of all images.",
  options: [{ flags: "--all", means: "stop the scan of all images" }],
  examples: ["sampan scan stop team-a/app:1.0", "sampan scan stop --all"],
  async run(call, text?: string) {
    const { server, options } = call;
    if ((text === undefined) !== (options.all === true)) {
      throw new CommandFailure("give either an image or --all", 2);
    }
    if (text === undefined) {
      await server.demand("POST /system/scanAll/stop");
      printDone(call, { text: "stopping the scan of all images", json: { all: true } });
      return;
    }
    const ref = parseImage(text, server.url);
    // A robot may have permission to stop a scan but not to read the artifact.
    const before = await server.ask(`GET ${artifactRoute}`, {
      params: ref,
      query: { with_scan_overview: true },
    });
    await server.demand(`POST ${artifactRoute}/scan/stop`, {
      params: ref,
      body: vulnerabilityScan,
    });
    const scan = before.ok ? scanOf(before.body) : undefined;
    const name = nameOf(ref);
    const hasEnded = scan !== undefined && !isInProgress(scan);
    const done = hasEnded
      ? `the scan of ${name} has already ended`
      : `stopping the scan of ${name}`;
    printDone(call, { text: done, json: { artifact: name } });
  },
});

const log = verb<{ platform?: string }>({
  name: "log",
  words: { "<IMAGE>": imageHelp },
  description: "Print the log of an image's latest scan.",
  options: [platformOption],
  examples: ["sampan scan log team-a/app:1.0"],
  async run({ server, terminal, options }, text) {
    const ref = parseImage(text, server.url);
    const images = await imagesOf(server, ref, await readScanned(server, ref), options.platform);
    const logs = [];
    for (const { platform, digest, scan } of images) {
      const params = { ...ref, reference: digest, report: scan.report_id };
      const response = await server.demand(`GET ${artifactRoute}/scan/:report/log`, { params });
      logs.push({ platform, digest, log: response.text });
    }
    if (options.json === true) return printJson(terminal, logs);
    for (const entry of logs) {
      if (logs.length > 1) terminal.out(`${printable(entry.platform)}  ${entry.digest}\n`);
      terminal.out(entry.log === "" || entry.log.endsWith("\n") ? entry.log : `${entry.log}\n`);
    }
  },
});

export const scanNoun: Noun = {
  name: "scan",
  description: "Scan images for vulnerabilities, and search the results.",
  verbs: [
    run,
    show,
    stop,
    log,
    allVerb,
    statusVerb,
    scheduleVerb,
    affectedVerb,
    summaryVerb,
    exportVerb,
  ],
};

function checkOptions({
  failOn,
  allowNotCovered,
  unrated,
  csv,
  json,
}: Call<ReportOptions>["options"]): void {
  if (json === true) rejectUnused({ "--csv": csv }, "with --json");
  if (failOn !== undefined) return;
  rejectUnused(
    { "--allow-not-covered": allowNotCovered, "--unrated": unrated },
    "without --fail-on",
  );
}

function waitForScan(
  call: Call<WaitOptions>,
  ref: ArtifactRef,
  digest: string,
): Promise<ApiArtifact> {
  return waitFor(call, {
    name: `the scan of ${nameOf(ref)}`,
    defaultTimeoutS: 30 * 60,
    read: () => readScanned(call.server, { ...ref, reference: digest }),
    progress(artifact) {
      const scan = scanOf(artifact);
      if (scan === undefined || !isInProgress(scan)) return null;
      const percent = scan.complete_percent > 0 ? `, ${scan.complete_percent}%` : "";
      return `${scan.scan_status.toLowerCase()}${percent}`;
    },
  });
}
