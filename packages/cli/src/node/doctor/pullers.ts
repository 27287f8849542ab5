// Starts pulls in each container runtime the way its users do: through CRI for containerd, through the
// snapshot service for stargz-snapshotter, and with their own commands for podman and Docker.

import { execFile } from "node:child_process";
import { access, constants } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { errorMessage } from "@sampan/env";
import { createImageService, createSnapshotService } from "@sampan/server/cri";
import type { SetupRequest } from "../container-runtime.ts";
import { containerdSocket } from "../containerd/socket.ts";
import { findSnapshotter } from "../stargz/host.ts";

/** Both methods return null on success, otherwise a one-line error. */
export interface Puller {
  /** The interface or program that pulls. */
  readonly name: string;
  pull(image: string, signal: AbortSignal): Promise<string | null>;
  /** Checks that the runtime is running and that this user may use it. */
  check(signal: AbortSignal): Promise<string | null>;
}

interface PullCommand {
  readonly program: string;
  readonly pull: (image: string) => readonly string[];
  readonly check: readonly string[];
}

const plainPull = (image: string) => ["pull", "--quiet", image];

const dockerCommand: PullCommand = { program: "docker", pull: plainPull, check: ["version"] };

/** These all read registries.conf. The first that is installed is used. */
const podmanCommands: readonly PullCommand[] = [
  { program: "podman", pull: plainPull, check: ["info"] },
  { program: "buildah", pull: plainPull, check: ["info"] },
  {
    program: "skopeo",
    pull: (image) => ["inspect", "--raw", `docker://${image}`],
    check: ["--version"],
  },
];

/** Returns the reason instead if the runtime has no command to pull with. */
export async function findPuller(runtime: string, request: SetupRequest): Promise<Puller | string> {
  if (runtime === "containerd") {
    const service = createImageService(await containerdSocket(request));
    return {
      name: "CRI",
      pull: (image, signal) => service.pull(image, null, signal).then(() => null, errorMessage),
      check: (signal) => service.check(signal).then(() => null, errorMessage),
    };
  }
  if (runtime === "stargz") {
    const service = createSnapshotService((await findSnapshotter(request)).socket);
    return {
      name: "snapshotter",
      // The snapshotter reports no error if it cannot mount the layer.
      pull: (image, signal) =>
        service.tryMount(image, signal).then(() => "it went elsewhere", errorMessage),
      check: (signal) => service.check(signal).then(() => null, errorMessage),
    };
  }
  const { environment } = request;
  const commands = runtime === "docker" ? [dockerCommand] : podmanCommands;
  for (const { check, program, pull } of commands) {
    const path = await findInPath(program, environment);
    if (path === null) continue;
    return {
      name: program,
      pull: (image, signal) => run(path, pull(image), environment, signal),
      check: (signal) => run(path, check, environment, signal),
    };
  }
  return `not found in PATH: ${commands.map(({ program }) => program).join(", ")}`;
}

async function findInPath(
  program: string,
  { PATH = "" }: SetupRequest["environment"],
): Promise<string | null> {
  for (const folder of PATH.split(delimiter).filter((entry) => entry !== "")) {
    const path = join(folder, program);
    const isExecutable = await access(path, constants.X_OK).then(
      () => true,
      () => false,
    );
    if (isExecutable) return path;
  }
  return null;
}

function run(
  path: string,
  args: readonly string[],
  env: SetupRequest["environment"],
  signal: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    execFile(path, args, { env, signal }, (error, _, stderr) => {
      resolve(error === null ? null : stderr.trim().split("\n").at(-1) || error.message.trim());
    });
  });
}
