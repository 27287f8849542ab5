// Reduces a supernode's job, which lists every node, to counts and the first few problems.

import { isObject } from "@sampan/env/parse";
import { type ApiSwarmJob, swarmJobSchema } from "../../base/index.ts";

const problemsMax = 20;

/** `job` is `preheat` in a response of the job API. Returns null if it is not a job. */
export function summarizeJob(portId: string, job: unknown): ApiSwarmJob | null {
  if (!isObject(job) || !Array.isArray(job["nodes"])) return null;
  const state = swarmJobSchema.properties.state.enum.find((each) => each === job["state"]);
  if (state === undefined || !Number.isSafeInteger(job["id"])) return null;
  const nodes = job["nodes"].filter(isObject);
  const inState = (wanted: string) => nodes.filter((node) => node["state"] === wanted);
  const sum = (field: string) =>
    nodes.reduce((total, node) => total + (Math.trunc(Number(node[field])) || 0), 0);
  const [failed, skipped] = [inState("failed"), inState("skipped")];
  return {
    id: `${portId}-${job["id"]}`,
    state,
    ...(typeof job["error"] === "string" && { error: job["error"] }),
    nodes: {
      total: nodes.length,
      running: inState("running").length,
      succeeded: inState("succeeded").length,
      failed: failed.length,
      skipped: skipped.length,
    },
    bytes_done: sum("bytesDone"),
    bytes_total: sum("bytesTotal"),
    problems: [...failed, ...skipped]
      .slice(0, problemsMax)
      .map((node) => ({ name: String(node["name"]), error: String(node["error"] ?? "") })),
  };
}
