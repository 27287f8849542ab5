// The drop-in for the snapshotter's systemd service.

import { join } from "node:path";
import type { FilePlan } from "../config-files/managed-file.ts";
import type { SetupRequest } from "../container-runtime.ts";
import type { Table } from "../containerd/toml.ts";
import { hasFuseManager } from "./config.ts";
import { cleanupCommand } from "./fuse-manager.ts";
import { formatUnitCommand, type Snapshotter, unitsFolder } from "./host.ts";
import { watcherUnit } from "./watch.ts";

/** By default, systemd stops every process of a service. */
export const spareManager = "KillMode=process";

export function dropInPath({ root }: SetupRequest, unit: string): string {
  return join(root, unitsFolder, `${unit}.d`, "50-sampan.conf");
}

export function planDropIn(
  request: SetupRequest,
  snapshotter: Snapshotter,
  unit: string,
  settings: Table,
): FilePlan {
  const text = `# Added by "sampan agent setup stargz". At its start, the snapshotter mounts each lazily
# pulled image again, and waits for the agent before it uses the registry.
[Unit]
After=sampan-agent.service
Wants=${watcherUnit}

[Service]
TimeoutStartSec=infinity
${hasFuseManager(settings) ? managerLines(snapshotter, settings) : ""}`;
  // Managed files have one character for each byte.
  return { path: dropInPath(request, unit), compose: () => Buffer.from(text).toString("latin1") };
}

function managerLines(snapshotter: Snapshotter, settings: Table): string {
  return `# The FUSE manager serves the files of running containers, so it must outlast the snapshotter.
${spareManager}
# The files of a manager that has crashed would keep the snapshotter from ever starting.
ExecStartPre=${formatUnitCommand(cleanupCommand(snapshotter, settings))}
# The first start of a new manager fails if an image cannot be mounted, and the second succeeds.
Restart=always
# From systemd 254 on, containerd then waits for the second.
RestartMode=direct
`;
}
