// The snapshots, images and containers of a node with lazy pulls, through the gRPC services of
// stargz-snapshotter and containerd. A comment gives the field numbers of each message.

import { randomUUID } from "node:crypto";
import { lstat } from "node:fs/promises";
import { errorCode, errorMessage } from "@sampan/env";
import { listUnpackedImages } from "../containerd-images.ts";
import { createImageService } from "../cri.ts";
import { call, encode, encodeField, Message } from "../grpc.ts";

export interface Snapshot {
  readonly name: string;
  readonly parent: string;
  /** The image whose repository and login the snapshotter uses. Null unless this is a lazy layer. */
  readonly source: string | null;
  /** The layer's blob, if the kubelet has pulled it. */
  readonly digest?: string | undefined;
  readonly labels?: ReadonlyMap<string, string>;
}

/** Returns a layer's chain ID or a container's ID. */
export function keyOf({ name }: Snapshot): string {
  return name.slice(name.lastIndexOf("/") + 1);
}

/** Returns `REGISTRY/REPOSITORY` of an image name. */
export function repositoryOf(image: string): string {
  return image.replace(/(:[^/@]+)?(@.*)?$/, "");
}

export interface Image {
  /** One of them may be its ID, which names no repository. */
  readonly names: readonly string[];
  readonly chainId: string;
  /** False if no registry is known to have it. */
  readonly isPulled: boolean;
}

export interface Pod {
  readonly namespace: string;
  readonly name: string;
}

export interface Container {
  readonly id: string;
  readonly image: string;
  /** Null unless the kubelet manages the container. */
  readonly pod: Pod | null;
  readonly isSandbox: boolean;
  /** A `detached` container still runs on the mounts of a snapshotter that has exited. */
  readonly state: "running" | "detached" | "stopped";
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** A `broken` layer is unmounted or refused. The snapshotter retries during an outage, which is `silent`. */
export type Availability = "available" | "broken" | "silent";

/** Methods throw an IoError if a service fails. */
export interface LazyNode {
  snapshots(): Promise<Snapshot[]>;
  images(): Promise<Image[]>;
  containers(): Promise<Container[]>;
  /**
   * Checks a layer and those below it, as the start of a container does. The snapshotter reads two bytes
   * of each one that it has not fetched in full, and reconnects to its source if that fails.
   */
  check(layer: Snapshot): Promise<Availability>;
  setSource(layer: Snapshot, image: string): Promise<void>;
  /** Gives the snapshotter the login for an image name, which need not exist. */
  setLogin(image: string, login: Login): Promise<void>;
  stop(container: Container): Promise<void>;
  /** Removes a stopped container's files. Its status and its log stay. */
  removeFiles(container: Container): Promise<void>;
  removeImage(image: Image): Promise<void>;
}

export interface MountedLayers extends Pick<LazyNode, "snapshots"> {
  /** Checks the layer, and returns its mount point. Returns null if it is not available. */
  directoryOf(layer: Snapshot): Promise<string | null>;
}

export interface LazySockets {
  readonly containerd: string;
  readonly snapshotter: string;
  /** The snapshotter's image service, if it has one. */
  readonly logins: string | null;
}

const snapshotService = "containerd.services.snapshots.v1.Snapshots";
const imageService = "containerd.services.images.v1.Images";
const pluginName = "stargz";
const lazyLabel = "containerd.io/snapshot/remote";
const sourceLabel = "containerd.io/snapshot/cri.image-ref";
/** The source of a layer that nerdctl or ctr-remote has pulled. */
const otherSourceLabel = "containerd.io/snapshot/remote/stargz.reference";
const callTimeoutMs = 60_000;
/** Less than the time for which the snapshotter retries a request. */
const checkTimeoutMs = 8_000;
const stopGraceSeconds = 10;

type Send = (method: string, request?: Buffer, timeoutMs?: number) => Promise<Message>;

/** The messages of a stream are merged, so that their fields repeat. */
function sender(socket: string): Send {
  return async (method, request = encode(), timeoutMs = callTimeoutMs) =>
    new Message(
      Buffer.concat(await call(socket, `/${method}`, request, AbortSignal.timeout(timeoutMs))),
    );
}

export function createLazyNode(sockets: LazySockets): LazyNode & MountedLayers {
  const containerd = sender(sockets.containerd);
  const snapshotter = sender(sockets.snapshotter);
  return {
    async snapshots() {
      const listed = await snapshotter(`${snapshotService}/List`).catch(ignoreMissing);
      // Info { name = 1, parent = 2, labels = 6 }
      return (listed?.messages(1) ?? []).map((info) => {
        const labels = info.map(6);
        const source = labels.get(sourceLabel) ?? labels.get(otherSourceLabel) ?? "";
        return {
          name: info.text(1),
          parent: info.text(2),
          source: labels.has(lazyLabel) ? source : null,
          digest: labels.get("containerd.io/snapshot/cri.layer-digest"),
          labels,
        };
      });
    },
    // CRI's own list lacks all earlier images if containerd has started before the snapshotter.
    images: () => listUnpackedImages(containerd, pluginName),
    containers: () => listContainers(containerd),
    check: async (layer) => (await viewLayer(snapshotter, layer)).availability,
    async directoryOf(layer) {
      // Mount { source = 2, options = 4 }. A base layer is a bind mount, and any other an overlay's top.
      const { mount } = await viewLayer(snapshotter, layer);
      if (mount === undefined) return null;
      return /^lowerdir=([^:\n]+)/m.exec(mount.texts(4).join("\n"))?.[1] ?? mount.text(2);
    },
    async setSource({ name }, image) {
      const info = Buffer.concat([encode(name), encodeField(6, encode(sourceLabel, image))]);
      // UpdateSnapshotRequest { snapshotter = 1, info = 2, update_mask = 3 }
      await snapshotter(
        `${snapshotService}/Update`,
        encode(pluginName, info, encode(`labels.${sourceLabel}`)),
      );
    },
    async setLogin(image, login) {
      if (sockets.logins === null) return;
      // The snapshotter keeps the login of a pull even if that fails.
      const signal = AbortSignal.timeout(checkTimeoutMs);
      await createImageService(sockets.logins)
        .pull(image, login, signal)
        .catch(() => undefined);
    },
    async stop({ id, isSandbox }) {
      // StopContainerRequest { container_id = 1, timeout = 2 }
      const graceful = Buffer.concat([encode(id), Buffer.of(2 << 3, stopGraceSeconds)]);
      if (isSandbox) await containerd("runtime.v1.RuntimeService/StopPodSandbox", encode(id));
      else await containerd("runtime.v1.RuntimeService/StopContainer", graceful);
    },
    async removeFiles({ id }) {
      await containerd(`${snapshotService}/Remove`, encode(pluginName, id)).catch(ignoreMissing);
    },
    async removeImage({ names }) {
      for (const name of names) {
        // DeleteImageRequest { name = 1, sync = 2 }, which waits for garbage collection.
        const request = Buffer.concat([
          encode(name),
          Buffer.of(2 << 3, name === names.at(-1) ? 1 : 0),
        ]);
        await containerd(`${imageService}/Delete`, request).catch(ignoreMissing);
      }
    },
  };
}

function ignoreMissing(error: unknown): null {
  if (errorCode(error) === "refused" && errorMessage(error).endsWith("not found")) return null;
  throw error;
}

async function viewLayer(
  snapshotter: Send,
  { name }: Snapshot,
): Promise<{ readonly availability: Availability; readonly mount?: Message | undefined }> {
  const key = `sampan-check/${randomUUID()}`;
  try {
    // ViewSnapshotRequest { snapshotter = 1, key = 2, parent = 3 }. The layer may have been removed.
    const request = encode(pluginName, key, name);
    const view = await snapshotter(`${snapshotService}/View`, request, checkTimeoutMs).catch(
      ignoreMissing,
    );
    return { availability: "available", mount: view?.messages(1)[0] };
  } catch (error) {
    if (errorCode(error) === "unreachable") return { availability: "silent" };
    if (/^layer .* unavailable/.test(errorMessage(error))) return { availability: "broken" };
    throw error;
  } finally {
    await snapshotter(`${snapshotService}/Remove`, encode(pluginName, key)).catch(ignoreMissing);
  }
}

const criStates = { created: 0, exited: 2, sandboxNotReady: 1 };

async function listContainers(containerd: Send): Promise<Container[]> {
  const list = async (method: string) => (await containerd(method)).messages(1);
  const records = await list("containerd.services.containers.v1.Containers/ListStream");
  // Only CRI can say that a container has stopped: the list of tasks omits those that respond slowly.
  const stopped = new Set<string>();
  // Container { id = 1, state = 6 }
  for (const each of await list("runtime.v1.RuntimeService/ListContainers")) {
    if ([criStates.created, criStates.exited].includes(each.number(6))) stopped.add(each.text(1));
  }
  // PodSandbox { id = 1, state = 3 }
  for (const each of await list("runtime.v1.RuntimeService/ListPodSandbox")) {
    if (each.number(3) === criStates.sandboxNotReady) stopped.add(each.text(1));
  }
  // Process { id = 2, pid = 3 }
  const tasks = await list("containerd.services.tasks.v1.Tasks/List");
  const pids = new Map(tasks.map((task) => [task.text(2), task.number(3)]));
  const containers: Container[] = [];
  // Container { id = 1, labels = 2, image = 3, snapshotter = 6 }
  for (const record of records.filter((each) => each.text(6) === pluginName)) {
    const [id, labels] = [record.text(1), record.map(2)];
    const namespace = labels.get("io.kubernetes.pod.namespace");
    const name = labels.get("io.kubernetes.pod.name");
    const pid = pids.get(id);
    let state: Container["state"] = stopped.has(id) ? "stopped" : "running";
    if (pid !== undefined) state = (await isDetached(pid)) ? "detached" : "running";
    const pod = namespace && name ? { namespace, name } : null;
    const isSandbox = labels.get("io.cri-containerd.kind") === "sandbox";
    containers.push({ id, image: record.text(3), pod, isSandbox, state });
  }
  return containers;
}

/** The lookup of a new name reaches every layer, and fails at a FUSE mount whose server has exited. */
function isDetached(pid: number): Promise<boolean> {
  return lstat(`/proc/${pid}/root/${randomUUID()}`).then(
    () => false,
    (error: unknown) => errorCode(error) === "ENOTCONN",
  );
}
