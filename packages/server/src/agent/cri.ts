// Minimal gRPC clients for the image service of the Container Runtime Interface (CRI), through
// which the kubelet pulls, and for the snapshot service through which containerd mounts layers.

import { errorCode } from "@sampan/env";
import type { ContainerRuntime } from "@sampan/p2p/agent";
import { call, encode, encodeField } from "./grpc.ts";

export interface ImageService extends ContainerRuntime {
  /** Throws an IoError unless the service responds. */
  check(signal: AbortSignal): Promise<void>;
}

export function createImageService(socket: string): ImageService {
  const send = (method: string, message: Buffer, signal: AbortSignal) =>
    call(socket, `/runtime.v1.ImageService/${method}`, message, signal);
  // Requests have ImageSpec { image = 1 } as field 1.
  const spec = (image: string) => encode(Buffer.from(image));
  return {
    async pull(image, login, signal) {
      // Field 2 is AuthConfig { username = 1, password = 2 }.
      const auth = login ? [encode(Buffer.from(login.username), Buffer.from(login.password))] : [];
      await send("PullImage", encode(spec(image), ...auth), signal);
    },
    // The response is empty if the image is absent.
    has: async (image, signal) =>
      (await send("ImageStatus", encode(spec(image)), signal)).some(({ length }) => length > 0),
    check: async (signal) => void (await send("ImageFsInfo", encode(), signal)),
  };
}

export interface SnapshotService {
  /** Throws an IoError unless the service responds. */
  check(signal: AbortSignal): Promise<void>;
  /** Makes a remote snapshotter look for `REGISTRY/REPOSITORY@DIGEST`, a layer that does not exist. */
  tryMount(layer: string, signal: AbortSignal): Promise<void>;
}

const removalTimeoutMs = 10_000;

export function createSnapshotService(socket: string): SnapshotService {
  const send = (method: string, message: Buffer, signal: AbortSignal) =>
    call(socket, `/containerd.services.snapshots.v1.Snapshots/${method}`, message, signal);
  // Requests have the snapshot's key as field 2.
  const keyOf = (name: string) => encodeField(2, Buffer.from(`sampan-doctor/${name}`));
  return {
    async check(signal) {
      // No snapshot has this key, so a working service refuses the request.
      await send("Stat", keyOf("none"), signal).catch((error: unknown) => {
        if (errorCode(error) !== "refused") throw error;
      });
    },
    async tryMount(layer, signal) {
      const [, digest = ""] = layer.split("@");
      const labels = Object.entries({
        "containerd.io/snapshot.ref": digest,
        "containerd.io/snapshot/cri.image-ref": layer,
        "containerd.io/snapshot/cri.layer-digest": digest,
      }).map((pair) => encodeField(4, encode(...pair)));
      try {
        await send("Prepare", Buffer.concat([keyOf(digest), ...labels]), signal);
      } finally {
        // A failed mount leaves an empty snapshot. containerd also removes those that it does not know.
        await send("Remove", keyOf(digest), AbortSignal.timeout(removalTimeoutMs)).catch(() => 0);
      }
    },
  };
}
