// The one-line forms of where an image runs, and the note on what a search of running images has missed.

import type { ApiRunning, ApiRunningImages } from "@sampan/registry/schema";
import type { Call } from "../client/verb.ts";

const namesMax = 3;

const counted = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Returns `3 containers on 2 nodes`. */
export function countsText({ nodes, containers }: ApiRunning): string {
  return `${counted(containers, "container")} on ${counted(nodes, "node")}`;
}

/** Returns `a, b, c +2`, or `5 nodes` without the permission for names. */
export function nodesText(running: ApiRunning | undefined): string | undefined {
  if (running === undefined || running.nodes === 0) return undefined;
  const names = running.node_names?.slice(0, namesMax) ?? [];
  if (names.length === 0) return counted(running.nodes, "node");
  const more = running.nodes - names.length;
  return `${names.join(", ")}${more > 0 ? ` +${more}` : ""}`;
}

/** Returns `3 containers on 2 nodes (a, b)`, or `no`. */
export function whereText(running: ApiRunning | undefined): string | undefined {
  if (running === undefined || running.nodes === 0) return running && "no";
  return countsText(running) + (running.node_names ? ` (${nodesText(running)})` : "");
}

export const runningColumn = {
  RUNNING: ({ running }: { readonly running?: ApiRunning }) => nodesText(running),
};

export const runningOption = {
  flags: "--running",
  means: "only the images that run, with their nodes",
} as const;

export const noReports =
  "no node reports its containers, so nothing is known to run; see: sampan running --help";

/** Without this note, an empty result would read as "nothing that runs is affected". */
export async function noteUnsearched(call: Call, project?: string): Promise<void> {
  const query = { project, page_size: 1 };
  const { body } = await call.server.demand("GET /running/images", { query });
  call.terminal.err(`sampan: ${totalsText(body)}\n`);
}

function totalsText({ totals, reported }: ApiRunningImages): string {
  if (!reported) return noReports;
  const { scanned, not_scanned, unknown } = totals;
  const all = `${scanned} of ${scanned + not_scanned + unknown} running images are scanned`;
  if (not_scanned + unknown === 0) return all;
  return `${all}; ${not_scanned} not scanned, ${unknown} unknown to this registry; see: sampan running list`;
}
