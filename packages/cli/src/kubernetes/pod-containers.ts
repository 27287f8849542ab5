// Decides which images a pod runs, from its status.

import {
  type Digest,
  isSubstitute,
  parseImageId,
  type RunningContainer,
  runningName,
  substituteFor,
} from "@sampan/oci/model";

interface Container {
  readonly name: string;
  readonly image?: string;
}

interface ContainerStatus extends Container {
  readonly imageID?: string;
  readonly containerID?: string;
  readonly state?: { readonly running?: object; readonly terminated?: object };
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
    const image = images.get(container.name) ?? container.image ?? "";
    const kept: Digest[] = [];
    let pulled = digestIn(container.imageID);
    if (pulled === null) {
      // A kubelet that has lost its containers reports no image until it has created them again.
      if (!container.state?.running && !container.containerID)
        return earlier.filter((each) => each.name === name);
      pulled = digestIn(image) ?? substituteFor(image, container.containerID ?? metadata.uid);
      // What was known may be of the container that this one has replaced, so both count.
      for (const each of earlier)
        if (each.name === name && !isSubstitute(each.digest)) kept.push(each.digest);
    }
    // If several manifests have the same content, the runtime may name another than the pod asked for.
    const digests = new Set([pulled, digestIn(image) ?? pulled, ...kept]);
    return [...digests].map((digest) => ({ digest, image: runningName(image), name }));
  });
}

/** Reads `NAME@DIGEST`, or the bare ID of an image that has no digest on the node, each after any scheme. */
function digestIn(reference = ""): Digest | null {
  return parseImageId(reference.split(/[@/]/).at(-1) ?? "");
}
