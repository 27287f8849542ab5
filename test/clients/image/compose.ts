// Runs deploy/compose.yaml with Docker Compose, on podman's Docker-compatible socket.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { isInstalled, run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";
import { waitFor } from "../../harness/wait.ts";
import { programFolder } from "../built-programs.ts";
import type { Bench, Check, PreparedNeed } from "../client.ts";

const version = "5.5.1";

export const composeNeed: PreparedNeed = {
  command: "docker-compose",
  version,
  whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
  async prepare(folder) {
    const target = ["--prefix", folder, "--override-channels", "--channel", "conda-forge"];
    await run("micromamba", ["create", "--yes", ...target, `docker-compose==${version}`]);
  },
};

interface ComposeDeps {
  /** Selects the podman storage that holds the image, and sets the password. */
  readonly environment: Readonly<Record<string, string>>;
  push(): Promise<unknown>;
  pull(): Promise<void>;
}

export function composeChecks(bench: Bench, { environment, push, pull }: ComposeDeps): Check[] {
  const socket = join(bench.folder, "podman.sock");
  const program = join(programFolder(composeNeed), "bin", "docker-compose");
  const compose = (...args: string[]) =>
    run(program, ["--file", join(root, "deploy", "compose.yaml"), ...args], {
      environment: { ...environment, DOCKER_HOST: `unix://${socket}`, SAMPAN_ADVISORY_FEED: "off" },
    });
  const up = async () => {
    await compose("up", "--detach", "--no-build");
    await waitFor("the registry", () => returns200("http://127.0.0.1:8080/readyz"));
  };
  return [
    {
      name: "starts from the compose file, and passes its health check",
      run: async () => {
        const service = startDaemon("podman", ["system", "service", "-t=0", `unix://${socket}`], {
          environment,
          logFile: join(bench.folder, "podman.log"),
        });
        bench.atEnd(service.stop);
        await service.ready(() => existsSync(socket));
        await up();
        // Without systemd, podman does not schedule health checks.
        await run("podman", ["healthcheck", "run", "sampan-registry-1"], { environment });
      },
    },
    {
      name: "still has a pushed image after compose down and up",
      run: async () => {
        await push();
        await compose("down");
        await up();
        await pull();
        await compose("down");
      },
    },
  ];
}
