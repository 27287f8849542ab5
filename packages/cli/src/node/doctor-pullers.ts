// Starts pulls in each container runtime the way its users do: through CRI for containerd, and with
// their own commands for podman and Docker.

import { execFile } from "node:child_process";
import { access, constants, readFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { errorMessage } from "@sampan/env";
import { createImageService } from "@sampan/server/cri";
import { parse, TomlError } from "smol-toml";
import type { SetupRequest } from "./container-runtime.ts";
import { readContainerdConfig } from "./containerd-config.ts";
import { argumentsOfRunning, flagIn } from "./running-program.ts";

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

const defaultSocket = "/run/containerd/containerd.sock";

/** As in containerd, `--address` overrides the configuration file. */
async function containerdSocket(request: SetupRequest): Promise<string> {
  const { config, root } = request;
  const { file } = await readContainerdConfig(request);
  const running = (await argumentsOfRunning(root, "containerd")).find((args) => {
    return config === null || flagIn(args, ["--config", "-c"]) === file;
  });
  const text = await readFile(file, "utf8").catch(() => "");
  return (
    flagIn(running ?? [], ["--address", "-a"]) ??
    configuredSocket(text) ??
    join(root, defaultSocket)
  );
}

interface SocketSettings {
  readonly grpc?: { readonly address?: unknown };
  readonly plugins?: Readonly<Record<string, { readonly address?: unknown }>>;
}

/** Configuration version 4 moved the address from `[grpc]` to a plugin's table. */
function configuredSocket(toml: string): string | null {
  try {
    const { grpc, plugins }: SocketSettings = parse(toml, { integersAsBigInt: "asNeeded" });
    const address = plugins?.["io.containerd.server.v1.grpc"]?.address || grpc?.address;
    return typeof address === "string" && address !== "" ? address : null;
  } catch (error) {
    if (error instanceof TomlError) return null;
    throw error;
  }
}
