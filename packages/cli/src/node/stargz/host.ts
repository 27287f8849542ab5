// Finds the stargz-snapshotter of this node, and the kubelet that may depend on it.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { createConnection } from "node:net";
import { isAbsolute, join, resolve } from "node:path";
import { errorCode, errorMessage } from "@sampan/env";
import { createSnapshotService } from "@sampan/server/cri";
import { CommandFailure } from "../../failure.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { parseTable, readTomlText, type Table } from "../containerd/toml.ts";
import { argumentsOfRunning, findRunning, flagIn } from "../running-program.ts";

export const snapshotterProgram = "containerd-stargz-grpc";
export const unitsFolder = "etc/systemd/system";
const responseTimeoutMs = 10_000;

export interface Snapshotter {
  readonly config: string;
  readonly socket: string;
  /** Its data directory. */
  readonly root: string;
  /** The systemd service that runs it, if any. */
  readonly unit: string | null;
}

function pathsOf(root: string, words: readonly string[]): Omit<Snapshotter, "unit"> {
  const path = (flag: string, fallback: string): string =>
    flagIn(words, [`--${flag}`, `-${flag}`]) ?? join(root, fallback);
  return {
    config: path("config", `etc/${snapshotterProgram}/config.toml`),
    socket: path("address", `run/${snapshotterProgram}/${snapshotterProgram}.sock`),
    root: path("root", `var/lib/${snapshotterProgram}`),
  };
}

/** Reads the flags of the running process. Without one, the paths are the defaults. */
export async function findSnapshotter(request: SetupRequest): Promise<Snapshotter> {
  const { root, snapshotterConfig: given } = request;
  const running = (await findRunning(root, snapshotterProgram, request.isHostOnly))
    .map(({ folder, words }) => ({ folder, ...pathsOf(root, words) }))
    .filter(({ config }) => given === undefined || config === resolve(given));
  const [first, second] = running;
  if (first === undefined) {
    return {
      ...pathsOf(root, given === undefined ? [] : ["--config", resolve(given)]),
      unit: null,
    };
  }
  if (second !== undefined) {
    throw new CommandFailure(
      `several snapshotters are running, with ${first.config} and ${second.config}; ` +
        "choose one with --snapshotter-config",
    );
  }
  const { folder, ...paths } = first;
  if (!Object.values(paths).every(isAbsolute)) {
    throw new CommandFailure(
      `${snapshotterProgram} runs with a relative path; give it absolute ones`,
    );
  }
  const groups = await readFile(join(folder, "cgroup"), "utf8").catch(() => "");
  const unit = /\/system\.slice\/([^/\n]*stargz[^/\n]*\.service)$/m.exec(groups)?.[1] ?? null;
  return { ...paths, unit };
}

/** A mistyped path would be created, and no snapshotter would read it. */
export async function refuseUnknownConfig({
  root,
  snapshotterConfig,
}: SetupRequest): Promise<void> {
  if (snapshotterConfig === undefined || existsSync(snapshotterConfig)) return;
  const used = (await argumentsOfRunning(root, snapshotterProgram)).map((words) => {
    return pathsOf(root, words).config;
  });
  if (used.length === 0 || used.includes(resolve(snapshotterConfig))) return;
  throw new CommandFailure(
    `${snapshotterConfig} does not exist, and the running snapshotter uses ${used.join(" or ")}`,
  );
}

export async function readSnapshotterSettings({ config }: Snapshotter): Promise<Table> {
  return parseTable(config, (await readTomlText(config)) ?? "");
}

/** Returns null if the snapshotter responds and can mount layers, otherwise the reason. */
export async function checkSnapshotter(
  { root }: SetupRequest,
  { socket }: Snapshotter,
): Promise<string | null> {
  try {
    await createSnapshotService(socket).check(AbortSignal.timeout(responseTimeoutMs));
  } catch (error) {
    if (errorCode(error) === null) throw error;
    if (errorMessage(error).includes("EACCES")) {
      throw new CommandFailure(`cannot open ${socket}; run this as root (sudo)`);
    }
    return `${snapshotterProgram} does not respond at ${socket}; install and start stargz-snapshotter`;
  }
  const device = join(root, "dev/fuse");
  return existsSync(device) ? null : `${device} does not exist; load FUSE with: modprobe fuse`;
}

/** An `abandoned` socket has outlived its process. */
export async function probeSocket(
  path: string,
): Promise<"listening" | "abandoned" | "unreachable"> {
  const connection = createConnection(path);
  try {
    await once(connection, "connect");
    return "listening";
  } catch (error) {
    return errorCode(error) === "ECONNREFUSED" ? "abandoned" : "unreachable";
  } finally {
    connection.destroy();
  }
}

/** Quotes a command for a systemd unit. */
export function formatUnitCommand(words: readonly string[]): string {
  return words.map((word) => JSON.stringify(word).replace(/[%$]/g, "$&$&")).join(" ");
}

/** True if another unit, such as multi-user.target, starts this one. */
export async function isEnabled(root: string, unit: string): Promise<boolean> {
  for (const folder of [unitsFolder, "usr/lib/systemd/system"]) {
    const names = await readdir(join(root, folder)).catch((): string[] => []);
    for (const name of names.filter((each) => /\.(wants|requires)$/.test(each))) {
      const units = await readdir(join(root, folder, name)).catch((): string[] => []);
      if (units.includes(unit)) return true;
    }
  }
  return false;
}

/** Returns whether the kubelet pulls through this socket, or null if no kubelet is running. */
export async function kubeletUses(root: string, socket: string | null): Promise<boolean | null> {
  const [words] = await argumentsOfRunning(root, "kubelet");
  if (words === undefined) return null;
  const dropIns = flagIn(words, ["--config-dir"]);
  const names = dropIns === null ? [] : await readdir(dropIns).catch((): string[] => []);
  const files = [
    flagIn(words, ["--config"]) ?? [],
    names.sort().flatMap((name) => (name.endsWith(".conf") ? join(dropIns ?? "", name) : [])),
  ].flat();
  const texts = await Promise.all(files.map((file) => readFile(file, "utf8").catch(() => "")));
  const settings = texts
    .join("\n")
    .matchAll(/^[^#\n]*imageServiceEndpoint"?\s*:[ "']*([^\s"',]*)/gm);
  const endpoint = flagIn(words, ["--image-service-endpoint"]) ?? [...settings].at(-1)?.[1];
  // /var/run is a link to /run.
  const plain = (path: string) => path.replace(/^(unix:\/\/)?(\/var(?=\/run\/))?/, "");
  return socket !== null && plain(endpoint ?? "") === plain(socket);
}
