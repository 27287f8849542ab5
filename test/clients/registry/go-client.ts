// Runs a program that uses Harbor's Go client, as harbor-cli and the Terraform provider do. The
// program lists its own checks, and crane pushes its images.

import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { ownProgram } from "../built-programs.ts";
import type { Bench, Check, Client } from "../client.ts";
import { crane } from "./crane.ts";

const program = "harbor-go-client";

export const goClient: Client = {
  name: "go-client",
  needs: [
    ownProgram(program, join(root, "test", "clients", "registry", "go-client")),
    ...crane.needs,
  ],
  needsRoot: false,
  onlyWay: "http",
  prepare,
};

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { host, username, password } = bench.registry;
  const environment = {
    HARBOR_HOST: host,
    HARBOR_USER: username,
    HARBOR_PASSWORD: password,
    HARBOR_IMAGE: (await bench.images.small(bench.folder)).path,
    HARBOR_OTHER_IMAGE: (await bench.images.multi(bench.folder)).path,
    // An external registry cannot reach a webhook target on this machine's loopback address.
    HARBOR_ALLOWS_LOOPBACK_WEBHOOKS: String("logTail" in bench.registry),
  };
  const names = (await run(program, ["list"], { environment })).trim().split("\n");
  return names.map((name, index) => ({
    name,
    run: async () => void (await run(program, ["run", `${index}`], { environment })),
  }));
}
