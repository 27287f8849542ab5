// The CNCF registry zot in its minimal build, with filesystem storage and no TLS or authentication.
// Other settings have their defaults, so deduplication and periodic garbage collection are on.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import { isInstalled } from "#harness/command";
import { type Contender, startServer } from "../harness/process.ts";

const program = process.env["BENCH_ZOT"] || "zot";

export const zot: Contender = {
  name: "zot",
  missing: () =>
    isInstalled(program)
      ? null
      : `${program}: put zot's minimal build on the PATH as zot, or name it in BENCH_ZOT`,
  start: async (directory) => {
    const data = join(directory, "zot");
    mkdirSync(data, { recursive: true });
    const port = await freePort();
    const config = join(data, "config.json");
    writeFileSync(config, JSON.stringify(configuration(join(data, "data"), port)));
    return startServer({
      name: "zot",
      file: program,
      args: ["serve", config],
      url: `http://127.0.0.1:${port}`,
      readyPath: "/v2/",
    });
  },
};

function configuration(rootDirectory: string, port: number) {
  return {
    distSpecVersion: "1.1.1",
    storage: { rootDirectory },
    http: { address: "127.0.0.1", port: String(port) },
    log: { level: "error" },
  };
}
