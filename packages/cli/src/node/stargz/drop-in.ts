// The drop-in for the snapshotter's systemd service.
//
// Setup enables the snapshotter's FUSE manager only with --fuse-manager. In that mode,
// version 0.18 ignores `allow_invalid_mounts_on_restart`, so after a reboot one private image keeps the
// others from being mounted.

import { join } from "node:path";
import type { FilePlan } from "../config-files/managed-file.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { type Table, tableAt } from "../containerd/toml.ts";
import { hasFuseManager } from "./config.ts";
import { formatUnitCommand, unitsFolder } from "./host.ts";
import { watcherUnit } from "./watch.ts";

const managerSocketDefault = "/run/containerd-stargz-grpc/fuse-manager.sock";
/** By default, systemd stops every process of a service. */
export const spareManager = "KillMode=process";

export function dropInPath({ root }: SetupRequest, unit: string): string {
  return join(root, unitsFolder, `${unit}.d`, "50-sampan.conf");
}

export function planDropIn(request: SetupRequest, unit: string, settings: Table): FilePlan {
  const text = `# Added by "sampan agent setup stargz". At its start, the snapshotter mounts each lazily
# pulled image again, and waits for the agent before it uses the registry.
[Unit]
After=sampan-agent.service
Wants=${watcherUnit}

[Service]
TimeoutStartSec=infinity
${hasFuseManager(settings) ? managerLines(settings) : ""}`;
  // Managed files have one character for each byte.
  return { path: dropInPath(request, unit), compose: () => Buffer.from(text).toString("latin1") };
}

function managerLines(settings: Table): string {
  const socket = String(tableAt(settings, "fuse_manager")["address"] || managerSocketDefault);
  const removeIfUnused = 'grep -qF "$0" /proc/net/unix || rm -f "$0"';
  return `# The FUSE manager serves the files of running containers, so it must outlast the snapshotter.
${spareManager}
# The socket of a manager that has crashed would keep the snapshotter from ever starting.
ExecStartPre=${formatUnitCommand(["/bin/sh", "-c", removeIfUnused, socket])}
# The first start of a new manager fails if an image cannot be mounted, and the second succeeds.
Restart=always
`;
}
