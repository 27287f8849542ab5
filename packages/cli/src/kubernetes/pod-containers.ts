// Decides which images a pod runs, from its status.

import { type Digest, parseDigest, type RunningContainer, runningName } from "@sampan/oci/model";

interface Container {
  readonly name: string;
  readonly image?: string;
}

interface ContainerStatus extends Container {
  readonly imageID?: string;
  readonly state?: { readonly terminated?: object };
}

/** The fields of a pod that the reporter reads. A bookmark has only its `resourceVersion`. */
export interface Pod {
  readonly metadata: {
    readonly uid: string;
    readonly namespace: string;
    readonly name: string;
    readonly resourceVersion: string;
  };
  readonly spec?: {
    readonly nodeName?: string;
    readonly containers?: readonly Container[];
    readonly initContainers?: readonly Container[];
    readonly ephemeralContainers?: readonly Container[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly ephemeralContainerStatuses?: readonly ContainerStatus[];
  };
}

/**
 * A container counts until its pod has finished, because the kubelet may start it again: after a crash,
 * and an init container after a reboot. Only an ephemeral container ends for good. `earlier` is the last
 * result for the pod.
 */
export function containersOf(
  { metadata, spec = {}, status = {} }: Pod,
  earlier: readonly RunningContainer[] = [],
): RunningContainer[] {
  if (status.phase === "Succeeded" || status.phase === "Failed") return [];
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec;
  const images = new Map(
    [...containers, ...initContainers, ...ephemeralContainers].map((it) => [it.name, it.image]),
  );
  return [
    ...(status.containerStatuses ?? []),
    ...(status.initContainerStatuses ?? []),
    ...(status.ephemeralContainerStatuses ?? []).filter(({ state }) => !state?.terminated),
  ].flatMap((container) => {
    const name = `${metadata.namespace}/${metadata.name}/${container.name}`;
    const pulled = digestIn(container.imageID);
    // A kubelet that has lost its containers reports no image until it has created them again.
    if (pulled === null) return earlier.filter((each) => each.name === name);
    const image = images.get(container.name) ?? container.image ?? "";
    // If several manifests have the same content, the runtime may name another than the pod asked for.
    const digests = new Set([pulled, digestIn(image) ?? pulled]);
    return [...digests].map((digest) => ({ digest, image: runningName(image), name }));
  });
}

/** Reads `NAME@DIGEST`, or the bare ID of an image that came from no registry, each after any scheme. */
function digestIn(reference = ""): Digest | null {
  const digest = parseDigest(reference.split(/[@/]/).at(-1) ?? "");
  return digest.ok ? digest.value : null;
}
