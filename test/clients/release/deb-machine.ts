// Boots a minimal Debian with systemd in a container that has no network.

import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { install } from "../install.ts";
import { waitFor } from "../kubernetes/wait.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { podman as podmanClient } from "../registry/podman.ts";
import { inRoot } from "./root.ts";

/** Runs a script as root, and returns its output. */
export type Shell = (script: string) => Promise<string>;

export function shellIn(root: string): Shell {
  const environment = { DEBIAN_FRONTEND: "noninteractive", TMPDIR: "/tmp" };
  return async (script) =>
    (await run("unshare", [...inRoot(root), "sh", "-ec", script], { environment })).trim();
}

export async function withSystemd(
  root: string,
  folder: string,
  body: (sh: Shell) => Promise<void>,
): Promise<void> {
  await install(podmanClient.needs);
  // The cached root has the name resolution of the day on which it was built.
  await run("cp", ["/etc/hosts", "/etc/resolv.conf", join(root, "etc")]);
  await shellIn(root)("apt-get update; apt-get install -y --no-install-recommends systemd");
  const environment = await containersEnvironment({ folder: await mkdtemp(join(folder, "p")) });
  const podman = async (...args: string[]) => (await run("podman", args, { environment })).trim();
  const sh: Shell = (script) => podman("exec", "machine", "sh", "-ec", script);
  // The units' sandboxes need mount namespaces.
  const options = ["--name=machine", "--network=none", "--systemd=always", "--cap-add=SYS_ADMIN"];
  try {
    await podman("run", "--detach", ...options, "--rootfs", root, "/lib/systemd/systemd");
    await waitFor("systemd", () => sh("systemctl is-active multi-user.target"));
    await body(sh);
  } catch (error) {
    console.log(await sh("journalctl --lines=40").catch(() => "systemd does not run"));
    throw error;
  } finally {
    await podman("system", "reset", "--force");
  }
}
