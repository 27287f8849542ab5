// Checks pods against the `restricted` Pod Security standard, and for a read-only root filesystem.

import { type Manifest, titleOf, type Workload, workloadsOf } from "./manifests.ts";

const allowedVolumes = [
  "configMap",
  "csi",
  "downwardAPI",
  "emptyDir",
  "ephemeral",
  "persistentVolumeClaim",
  "projected",
  "secret",
];

/** Returns one line for each violation. DaemonSets configure their node, so they are exempt. */
export function securityProblems(manifests: readonly Manifest[]): string[] {
  return workloadsOf(manifests)
    .filter(({ manifest }) => manifest.kind !== "DaemonSet")
    .flatMap((workload) =>
      violations(workload).map((it) => `${titleOf(workload.manifest)}: ${it}`),
    );
}

function violations({ pod, containers }: Workload): string[] {
  const found: string[] = [];
  if (pod.hostNetwork || pod.hostPID || pod.hostIPC) found.push("uses a namespace of the host");
  for (const volume of pod.volumes ?? []) {
    if (!allowedVolumes.some((type) => type in volume)) found.push(`may not mount ${volume.name}`);
  }
  for (const container of containers) {
    const context = { ...pod.securityContext, ...container.securityContext };
    const { add = [], drop = [] } = context.capabilities ?? {};
    const rules = {
      "run as non-root": context.runAsNonRoot === true && context.runAsUser !== 0,
      "be unprivileged": !context.privileged && context.allowPrivilegeEscalation === false,
      "drop all capabilities": drop.includes("ALL") && add.length === 0,
      "have a seccomp profile": context.seccompProfile?.type === "RuntimeDefault",
      "have a read-only root": context.readOnlyRootFilesystem === true,
      "use no host port": (container.ports ?? []).every((port) => !port.hostPort),
    };
    for (const [rule, holds] of Object.entries(rules)) {
      if (!holds) found.push(`${container.name} must ${rule}`);
    }
  }
  return found;
}
