// Repairs the lazy layers of the kubelet's pods.
//
// stargz-snapshotter reads a layer under the name and the login of the first image that had it, and keeps
// that login only in memory. The kubelet does not pull an image that the node has. So a deleted repository,
// a rotated secret or a reboot would stop every image with that layer for good.

import { createHash } from "node:crypto";
import { IoError, type Log } from "@sampan/env";
import { describeFault, findLayerFaults, type LayerFault } from "./faults.ts";
import type {
  Availability,
  Container,
  Image,
  LazyNode,
  Login,
  Pod,
  Snapshot,
} from "./lazy-node.ts";
import { repositoryOf } from "./lazy-node.ts";

export interface RepairDeps {
  readonly node: LazyNode;
  readonly log: Pick<Log, "info" | "warn">;
  /** Returns the logins for `REGISTRY/REPOSITORY` in the pod's pull secrets. Throws an IoError. */
  readonly loginsOf: (pod: Pod, repository: string) => Promise<Login[]>;
}

/** An image name under which the snapshotter may be able to read a layer. */
interface Source {
  readonly name: string;
  readonly login?: Login;
}

/** A round reaches one more layer of each image, and overlayfs allows about this many. */
const roundsMax = 128;
/** The search for a source ends after this many have not responded. */
const silencesMax = 4;

/** Its checks also show the registry which layers are still mounted. */
export async function repairLayers(deps: RepairDeps): Promise<void> {
  const { node, log } = deps;
  /** A failure must not keep the other containers and layers from their repair. */
  const skip = (error: unknown): false => {
    if (!(error instanceof IoError)) throw error;
    log.warn("cannot repair a lazy image", { reason: error.message });
    return false;
  };
  if ((await node.snapshots()).every(({ source }) => source === null)) return;
  await stopDetached(deps).catch(skip);
  const tried = new Set<string>();
  for (let round = 0, hasProgress = true; hasProgress && round < roundsMax; round++) {
    hasProgress = false;
    for (const fault of await findLayerFaults(node, await node.snapshots())) {
      if (tried.has(fault.layer.name)) continue;
      tried.add(fault.layer.name);
      if (await repairLayer(deps, fault).catch(skip)) hasProgress = true;
    }
  }
}

/** Nothing can give such a container its files back. The kubelet replaces it. */
async function stopDetached({ node, log }: RepairDeps): Promise<void> {
  const detached = (await node.containers()).filter(
    ({ state, pod }) => state === "detached" && pod !== null,
  );
  await Promise.all(
    detached.map(async (container) => {
      await node.stop(container);
      log.info("stopped a container that had lost its files", {
        ...container.pod,
        image: container.image,
      });
    }),
  );
}

/** Returns true if the layer is available again. */
async function repairLayer(deps: RepairDeps, fault: LayerFault): Promise<boolean> {
  const { node, log } = deps;
  const { layer, dependants } = fault;
  const listContainers = async () =>
    (await node.containers()).filter(({ id }) => dependants.has(id));
  const images = (await node.images()).filter(({ chainId }) => dependants.has(chainId));
  const secrets = await sourcesFromSecrets(deps, await listContainers());
  const names = images
    .flatMap((image) => image.names)
    .filter((name) => name.includes("/") && name !== layer.source);
  const availability = await trySources(node, layer, [
    ...secrets.sources,
    ...names.map((name) => ({ name })),
  ]);
  if (availability === "available") {
    log.info("reconnected a lazy layer", { image: layer.source });
    return true;
  }
  log.warn(describeFault(fault));
  // An outage ends by itself, and no image could be pulled meanwhile.
  if (fault.availability === "silent" || availability === "silent") return false;

  const containers = await listContainers();
  if (containers.every(({ state }) => state === "stopped")) {
    // containerd drops the layer once nothing uses it, and the next pull mounts it again.
    for (const container of containers) await node.removeFiles(container);
    await removeImages(deps, images);
  } else if (secrets.isComplete && secrets.sources.length === 0) {
    // The login is from a credential provider, so only a pull by the kubelet can bring a new one.
    await removeImages(deps, images);
  }
  return false;
}

async function removeImages({ node, log }: RepairDeps, images: readonly Image[]): Promise<void> {
  for (const image of images.filter(({ isPulled }) => isPulled)) {
    await node.removeImage(image);
    log.info("removed an unusable image, so that the kubelet pulls it again", {
      image: image.names[0],
    });
  }
}

/** Leaves the layer with the first source that works, or else with the one that it had. */
async function trySources(
  node: LazyNode,
  layer: Snapshot,
  sources: readonly Source[],
): Promise<Availability> {
  let silences = 0;
  for (const { name, login } of sources) {
    if (login !== undefined) await node.setLogin(name, login);
    await node.setSource(layer, name);
    const availability = await node.check(layer);
    if (availability === "available") return availability;
    if (availability === "silent" && ++silences === silencesMax) break;
  }
  if (sources.length > 0 && layer.source !== null) await node.setSource(layer, layer.source);
  return silences > 0 ? "silent" : "broken";
}

/** A pod's secrets are used only for the repository of its own image, as the kubelet uses them. */
async function sourcesFromSecrets(
  { loginsOf, log }: RepairDeps,
  containers: readonly Container[],
): Promise<{ readonly sources: Source[]; readonly isComplete: boolean }> {
  const sources = new Map<string, Source>();
  let isComplete = true;
  for (const { pod, image } of containers) {
    if (pod === null) continue;
    const repository = repositoryOf(image);
    try {
      for (const login of await loginsOf(pod, repository)) {
        // No manifest has this digest, so nothing is pulled and no image's own login is replaced.
        const hash = createHash("sha256")
          .update(`${pod.namespace} ${login.username}`)
          .digest("hex");
        const name = `${repository}@sha256:${hash}`;
        sources.set(`${name} ${login.password}`, { name, login });
      }
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      isComplete = false;
      log.warn("cannot read the pull secrets of a pod", { ...pod, reason: error.message });
    }
  }
  return { sources: [...sources.values()], isComplete };
}
