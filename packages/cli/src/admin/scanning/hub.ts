// `sampan scan affected|summary|export`: vulnerabilities across images.

import { errorMessage } from "@sampan/env";
import { type ApiScanExportRequest, scanExportDataType } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { printTable } from "../../output.ts";
import { findIn, printList, responsesOf, textOf } from "../client/lists.ts";
import { projectId } from "../client/project-id.ts";
import { printObject } from "../client/results.ts";
import type { ServerClient } from "../client/server-client.ts";
import { append, type Call, verb } from "../client/verb.ts";
import {
  nodesText,
  noteUnsearched,
  runningColumn,
  runningOption,
} from "../running/running-text.ts";
import { printImagesWithPackage } from "./hub-packages.ts";
import { countsText } from "./severity.ts";
import { timeoutOption, type WaitOptions, waitFor } from "./wait.ts";

interface AffectedOptions {
  readonly project?: string;
  readonly package?: string;
  readonly versions?: string;
  readonly running?: boolean;
}

export const affectedVerb = verb<AffectedOptions>({
  name: "affected",
  words: { "[ID]": "a CVE id, or an alias such as a GHSA id" },
  description:
    "List the images that have a vulnerability or a package. Only scanned images are searched.",
  options: [
    {
      flags: "--package <NAME>",
      means: "search for a package, a source package or a package URL instead of an id",
    },
    {
      flags: "--versions <RANGE>",
      means: "only these versions of it, such as 5.6.0, 1.2.x or '>=2.0,<2.17.1'",
    },
    { flags: "--project <PROJECT>", means: "search only this project" },
    runningOption,
  ],
  quiet: "REPOSITORY@DIGEST",
  examples: [
    "sampan scan affected CVE-2021-44228",
    "sampan scan affected CVE-2021-44228 --running",
    "sampan scan affected GHSA-jfh8-c2jp-5v3q --project team-a",
    "sampan scan affected --package log4j-core --versions '>=2.0,<2.17.1'",
    "sampan scan affected --package xz-utils@5.6.0",
  ],
  async run(call, text: string | undefined) {
    const { package: name, versions: version, project, running } = call.options;
    if (name !== undefined && text === undefined) {
      return printImagesWithPackage(call, { name, version, project, running });
    }
    if (name !== undefined || text === undefined) {
      throw new CommandFailure(
        "give either a vulnerability id, or --package and optionally --versions",
        2,
      );
    }
    rejectUnused({ "--versions": version }, "without --package");
    const id = parseVulnerabilityId(text);
    await printList(call, "GET /security/affected", {
      query: { cve_id: id, project, running },
      plural: `scanned${running ? " running" : ""} images with ${id}`,
      name: ({ repository_name, digest }) => `${repository_name}@${digest}`,
      columns: {
        REPOSITORY: ({ repository_name, scanned_in }) =>
          scanned_in ? `${repository_name} (scanned in ${scanned_in})` : repository_name,
        TAGS: ({ tags }) => tags?.join(" "),
        ID: ({ cve_id }) => cve_id,
        SEVERITY: ({ severity }) => severity?.toLowerCase(),
        PACKAGE: (item) => item.package,
        INSTALLED: ({ version }) => version,
        FIXED: ({ fixed_version }) => fixed_version,
        ...(running ? runningColumn : {}),
        DIGEST: ({ digest }) => digest,
      },
    });
    await (running ? noteUnsearched : noteUnscanned)(call, project);
  },
});

async function noteUnscanned({ server, terminal }: Call, project?: string): Promise<void> {
  let total = 0;
  for await (const { count } of responsesOf(server, "GET /security/unscanned", {
    query: { project },
  }))
    total += count;
  if (total === 0) return;
  const images = total === 1 ? "1 image has" : `${total} images have`;
  terminal.err(`sampan: ${images} no scan, and may be affected too; see: sampan scan --help\n`);
}

/** A malformed id is an error, because an empty list would read as "not affected". */
function parseVulnerabilityId(text: string): string {
  // Ids copied from web pages often have typographic hyphens, or are the end of a URL.
  const id = text
    .trim()
    .replace(/\p{Pd}/gu, "-")
    .replace(/^https?:\/\/.*[/=](?=[^/])|\/$/g, "");
  const pattern = /^cve/i.test(id)
    ? /^cve-\d{4}-\d{4,}$/i
    : /^[a-z][\w.]*-(?=.*\d|(?:\w{4}-){2})[\w.:-]+$/i;
  if (pattern.test(id)) return id;
  throw new CommandFailure(
    `invalid vulnerability id ${JSON.stringify(text)}: expected one id, such as CVE-2021-44228; ` +
      "for a package, use --package",
    2,
  );
}

/** The server gives up after five minutes. */
const summaryTimeoutMs = 330_000;

export const summaryVerb = verb<{ running?: boolean }>({
  name: "summary",
  description: "Show the vulnerability totals, and the most dangerous images and CVEs.",
  options: [runningOption],
  examples: ["sampan scan summary", "sampan scan summary --running"],
  async run(call) {
    const { server, terminal, options } = call;
    const { running } = options;
    const query = { with_dangerous_cve: true, with_dangerous_artifact: true, running };
    const { body } = await server.demand("GET /security/summary", {
      query,
      timeoutMs: summaryTimeoutMs,
    });

    const counts = countsText({
      critical: body.critical_cnt,
      high: body.high_cnt,
      medium: body.medium_cnt,
      low: body.low_cnt,
      negligible: body.none_cnt,
      unknown: body.unknown_cnt,
    });
    printObject(call, {
      title: running ? "security summary of the running images" : "security summary",
      facts: {
        scanned: `${body.scanned_cnt} of ${body.total_artifact} ${running ? "images" : "artifacts"}`,
        unknown: body.unknown_image_cnt
          ? `${body.unknown_image_cnt} (not in this registry; see: sampan running list --status unknown)`
          : undefined,
        "not covered": body.not_covered_cnt || undefined,
        vulnerabilities: body.total_vuls === 0 ? 0 : `${body.total_vuls} (${counts})`,
        fixable: body.fixable_cnt,
      },
      json: body,
    });
    if (options.json === true) return;
    const images = (body.dangerous_artifacts ?? []).map((image) => [
      ...[image.critical_cnt, image.high_cnt, image.medium_cnt].map(String),
      ...(running ? [textOf(nodesText(image.running))] : []),
      `${image.repository_name}@${image.digest}`,
    ]);
    const cves = (body.dangerous_cves ?? []).map((cve) => [
      cve.severity.toLowerCase(),
      cve.cvss_score_v3.toFixed(1),
      cve.cve_id,
      cve.package,
      cve.version,
    ]);
    const printSection = (head: readonly string[], rows: readonly string[][]): void => {
      if (rows.length === 0) return;
      terminal.out("\n");
      printTable(terminal, head, rows);
    };
    printSection(["CRITICAL", "HIGH", "MEDIUM", ...(running ? ["RUNNING"] : []), "IMAGE"], images);
    printSection(["SEVERITY", "CVSS", "ID", "PACKAGE", "INSTALLED"], cves);
  },
});

interface ExportOptions extends WaitOptions {
  readonly repository?: string;
  readonly tag?: string;
  readonly cve?: string;
  readonly label?: readonly string[];
}

const downloadTimeoutMs = 3_600_000;

export const exportVerb = verb<ExportOptions>({
  name: "export",
  words: { "<PROJECT>": "the project's name" },
  description: "Export a project's vulnerabilities as CSV. The file goes to standard output.",
  options: [
    { flags: "--repository <PATTERN>", means: "only these repositories, without the project" },
    { flags: "--tag <PATTERN>", means: "only images with these tags" },
    { flags: "--cve <PATTERN>", means: "only these vulnerabilities" },
    {
      flags: "--label <NAME>",
      means: "only images with this label; repeat it for any of several",
      parse: append,
      repeatable: true,
    },
    timeoutOption("1h"),
  ],
  notes: "A pattern may use *, ** and {one,two}.",
  examples: [
    "sampan scan export team-a > team-a.csv",
    "sampan scan export team-a --tag 'v*' --cve 'CVE-2024-*' > releases.csv",
  ],
  async run(call, project) {
    const { server, terminal, options } = call;
    rejectUnused({ "--json": options.json }, "on a CSV export");
    const id = await projectId(server, project);
    const request: ApiScanExportRequest = {
      projects: [id],
      labels: await Promise.all((options.label ?? []).map((name) => labelId(server, id, name))),
      repositories: options.repository ?? "",
      tags: options.tag ?? "",
      cveIds: options.cve?.replace(/\bcve-/gi, "CVE-") ?? "",
    };
    const headers = { "x-scan-data-type": scanExportDataType };
    const started = await server.demand("POST /export/cve", { body: request, headers });
    const execution = started.body.id;
    const params = { execution };
    const ended = await waitFor(call, {
      name: `export ${execution}`,
      defaultTimeoutS: 3_600,
      read: async () =>
        (await server.demand("GET /export/cve/execution/:execution", { params })).body,
      progress: ({ status }) => (status === "Running" ? "running" : null),
    });
    if (!ended.file_present) {
      throw new CommandFailure(`export ${execution} failed: ${ended.status_text || ended.status}`);
    }
    const signal = AbortSignal.timeout(downloadTimeoutMs);
    const texts = await server.stream("GET /export/cve/download/:execution", {
      params,
      signal,
    });
    try {
      for await (const text of texts) terminal.out(text);
    } catch (error) {
      throw new CommandFailure(`the download is incomplete: ${errorMessage(error)}`);
    }
    if (ended.status_text !== "") terminal.err(`sampan: ${ended.status_text}\n`);
  },
});

/** A project's label takes precedence over a global one of the same name. */
async function labelId(server: ServerClient, project: number, name: string): Promise<number> {
  for (const scope of [{ scope: "p", project_id: project }, { scope: "g" }]) {
    const query = { ...scope, name };
    const label = await findIn(server, "GET /labels", { query }, (found) => found.name === name);
    if (label?.id !== undefined) return label.id;
  }
  throw new CommandFailure(`label ${JSON.stringify(name)} not found; see: sampan label list`);
}
