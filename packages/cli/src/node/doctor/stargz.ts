// The findings of `sampan agent doctor` about stargz-snapshotter. If it cannot use the agent, it reads from
// the registry without an error, so a node on which containerd uses it must pass every step.

import { stat } from "node:fs/promises";
import { CommandFailure } from "../../failure.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { readContainerdConfig } from "../containerd/config.ts";
import { checkRetries, loginSocketOf } from "../stargz/config.ts";
import { criSnapshotter, hasLoadedPlugin, proxyAddress } from "../stargz/containerd.ts";
import {
  checkSnapshotter,
  findSnapshotter,
  kubeletUses,
  readSnapshotterSettings,
} from "../stargz/host.ts";
import { defaultUnit } from "../stargz/setup.ts";

interface Finding {
  readonly check: string;
  readonly good: boolean | null;
  readonly says: string;
  readonly next?: string;
}

const check = "stargz";

/** True if containerd knows the snapshotter, so that a missing mirror is a fault and not a choice. */
export async function isStargzInUse(request: SetupRequest): Promise<boolean> {
  const config = await readContainerdConfig(request).catch(() => null);
  return config !== null && proxyAddress(config) !== null;
}

/** Returns the faults that a test read does not show. */
export async function checkStargz(request: SetupRequest): Promise<Finding[]> {
  try {
    return await findFaults(request);
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    return [{ check, good: null, says: `not verified: ${error.message}` }];
  }
}

async function findFaults(request: SetupRequest): Promise<Finding[]> {
  const snapshotter = await findSnapshotter(request);
  const { config, socket, unit } = snapshotter;
  const pods = criSnapshotter(await readContainerdConfig(request));
  const found: Finding[] = [];
  const add = (good: false | null, says: string, next: string) =>
    void found.push({ check, good, says, next });

  const problem = await checkSnapshotter(request, snapshotter);
  if (problem !== null)
    add(false, problem, "until then, containerd cannot start containers lazily");
  // The snapshotter creates its socket at each start.
  const [written, started] = await Promise.all([config, socket].map(modifiedMs));
  if (problem === null && Number(written) > Number(started)) {
    const restart = `drain the node, then: systemctl restart ${unit ?? defaultUnit}`;
    add(false, `the snapshotter has not restarted since ${config} changed`, restart);
  }
  if ((await hasLoadedPlugin(request)) === false) {
    add(false, "containerd has not loaded the snapshotter", "systemctl restart containerd");
  }
  if (!pods.isLazy) {
    const says = "the kubelet's pulls are not lazy: containerd's CRI settings do not allow it";
    add(null, says, 'they need snapshotter = "stargz" and disable_snapshot_annotations = false');
  }
  const settings = await readSnapshotterSettings(snapshotter);
  const impatience = checkRetries(settings);
  if (impatience !== null) add(false, impatience, `the file is ${config}`);
  const logins = loginSocketOf(settings, socket);
  if ((await kubeletUses(request.root, logins)) === false) {
    const remedy =
      logins === null
        ? `set enable_keychain = true in [cri_keychain] of ${config}`
        : `set the kubelet's imageServiceEndpoint to unix://${logins}`;
    add(
      null,
      "does not get the kubelet's logins, so it cannot read private images from the agent",
      remedy,
    );
  }
  return found;
}

async function modifiedMs(path: string): Promise<number> {
  return (await stat(path).catch(() => null))?.mtimeMs ?? Number.NaN;
}
