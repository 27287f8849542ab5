// Finds the socket of containerd's gRPC API.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parse, TomlError } from "smol-toml";
import type { SetupRequest } from "../container-runtime.ts";
import { argumentsOfRunning, flagIn } from "../running-program.ts";
import { readContainerdConfig } from "./config.ts";

const defaultSocket = "/run/containerd/containerd.sock";

/** As in containerd, `--address` overrides the configuration file. */
export async function containerdSocket(request: SetupRequest): Promise<string> {
  const { config, root } = request;
  const { file } = await readContainerdConfig(request);
  const running = (await argumentsOfRunning(root, "containerd", request.isHostOnly)).find(
    (args) => {
      return config === null || flagIn(args, ["--config", "-c"]) === file;
    },
  );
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
