// The Harbor that runs at HARBOR_URL. The benchmark leaves several GiB in its project `library`.

import { existsSync } from "node:fs";
import type { Contender } from "../harness/process.ts";
import { watchProcesses } from "../harness/process-tree.ts";
import { BenchRefusal } from "../harness/result.ts";

const { HARBOR_URL: url = "", HARBOR_PASSWORD: password = "", HARBOR_PIDS = "" } = process.env;
const pids = HARBOR_PIDS.match(/[^\s,]+/g) ?? [];

export const harbor: Contender = {
  name: "harbor",
  missing() {
    if (!URL.canParse(url) || password === "") {
      return "harbor: set HARBOR_URL and HARBOR_PASSWORD for a new Harbor, which the benchmark fills";
    }
    const absent = pids.find((pid) => !existsSync(`/proc/${Number(pid)}`));
    return absent === undefined ? null : `harbor: ${absent} in HARBOR_PIDS is not a process`;
  },
  async start() {
    const { origin } = new URL(url);
    const headers = { Authorization: `Basic ${btoa(`admin:${password}`)}` };
    const response = await fetch(`${origin}/api/v2.0/statistics`, { headers });
    if (!response.ok) throw new BenchRefusal(`harbor: the login returned ${response.status}`);
    if (((await response.json()) as { total_repo_count: number }).total_repo_count > 0) {
      throw new BenchRefusal(
        `harbor: ${origin} has repositories; the benchmark needs an empty Harbor`,
      );
    }
    const usage = watchProcesses(pids.map(Number));
    return { name: "harbor", url: origin, pid: Number(pids[0]), password, ...usage };
  },
};
