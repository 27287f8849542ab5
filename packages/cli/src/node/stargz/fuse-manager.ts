// Replaces a FUSE manager that has ended. The snapshotter starts one only at its own start, and neither it
// nor systemd notices a crash.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { errorMessage } from "@sampan/env";
import { CommandFailure } from "../../failure.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { type Table, tableAt } from "../containerd/toml.ts";
import { findProgram } from "../running-program.ts";
import { hasFuseManager } from "./config.ts";
import { probeSocket, type Snapshotter } from "./host.ts";

const socketDefault = "/run/containerd-stargz-grpc/fuse-manager.sock";
const systemctlTimeoutMs = 30_000;

export function managerSocketOf(settings: Table): string {
  return String(tableAt(settings, "fuse_manager")["address"] || socketDefault);
}

/**
 * Returns the command that must precede each start of the snapshotter. A crash or a power failure leaves the
 * manager's socket and its list of mounts. With that socket, or one unreadable layer in that list, the
 * snapshotter never starts again. It has its own record of the layers.
 */
export function cleanupCommand({ root }: Snapshotter, settings: Table): string[] {
  const removeIfUnused = 'grep -qF "$0" /proc/net/unix || rm -f "$0" "$1"';
  return ["/bin/sh", "-c", removeIfUnused, managerSocketOf(settings), join(root, "fusestore.db")];
}

/**
 * Returns the socket of the running manager, or null if there is none. If it has crashed, restarts the
 * snapshotter and throws, because every layer would look broken until then.
 */
export async function superviseManager(
  request: Pick<SetupRequest, "environment" | "root">,
  { unit }: Pick<Snapshotter, "unit">,
  settings: Table,
): Promise<string | null> {
  if (!hasFuseManager(settings)) return null;
  const socket = managerSocketOf(settings);
  const state = await probeSocket(socket);
  // Without a socket, the snapshotter may not have restarted since the setup, and serve the files itself.
  if (state !== "abandoned") return state === "listening" ? socket : null;
  const crashed = "the FUSE manager has crashed";
  const systemctl = await findProgram("systemctl", request);
  if (unit === null || systemctl === null)
    throw new CommandFailure(`${crashed}; restart the snapshotter`);
  const words = ["try-restart", "--no-block", unit];
  await promisify(execFile)(systemctl, words, { timeout: systemctlTimeoutMs }).catch((error) => {
    throw new CommandFailure(`${crashed}, and ${unit} cannot restart: ${errorMessage(error)}`);
  });
  throw new CommandFailure(`${crashed}; restarting ${unit}`);
}
