// The CNCF distribution registry as Debian packages it, filesystem storage, no TLS, no auth.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { distributionConfiguration } from "#clients/replication/sites";
import { isInstalled } from "#harness/command";
import { type Contender, startServer } from "../harness/process.ts";

export const distribution: Contender = {
  name: "distribution",
  missing: () =>
    isInstalled("docker-registry") ? null : "docker-registry: apt-get install docker-registry",
  start: async (directory) => {
    const data = join(directory, "distribution");
    mkdirSync(data, { recursive: true });
    const listen = await freeAddress();
    const config = join(data, "config.yml");
    writeFileSync(config, distributionConfiguration(join(data, "data"), listen));
    return startServer({
      name: "distribution",
      file: "docker-registry",
      args: ["serve", config],
      url: `http://${listen}`,
      readyPath: "/v2/",
    });
  },
};
