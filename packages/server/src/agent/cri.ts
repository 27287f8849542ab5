// Minimal gRPC clients for the image service of the Container Runtime Interface (CRI), through
// which the kubelet pulls, and for the snapshot service through which containerd mounts layers.

import { connect, type IncomingHttpHeaders } from "node:http2";
import { createConnection } from "node:net";
import { errorCode, IoError } from "@sampan/env";
import type { ContainerRuntime } from "@sampan/p2p/agent";

export interface ImageService extends ContainerRuntime {
  /** Throws an IoError unless the service responds. */
  check(signal: AbortSignal): Promise<void>;
}

/** A gRPC frame starts with a compression flag and the message's length. */
const frameHeaderBytes = 5;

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
    has: async (image, signal) => (await send("ImageStatus", encode(spec(image)), signal)) > 0,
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
      }).map((pair) => encodeField(4, encode(...pair.map((text) => Buffer.from(text)))));
      try {
        await send("Prepare", Buffer.concat([keyOf(digest), ...labels]), signal);
      } finally {
        // A failed mount leaves an empty snapshot. containerd also removes those that it does not know.
        await send("Remove", keyOf(digest), AbortSignal.timeout(removalTimeoutMs)).catch(() => 0);
      }
    },
  };
}

/** Encodes a protobuf message of length-delimited fields, which are numbered from 1. */
function encode(...fields: readonly Buffer[]): Buffer {
  return Buffer.concat(fields.map((value, index) => encodeField(index + 1, value)));
}

function encodeField(number: number, value: Buffer): Buffer {
  const header = [(number << 3) | 2];
  let length = value.length;
  for (; length > 0x7f; length >>>= 7) header.push((length & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...header, length]), value]);
}

/** Returns the size of the response's message. */
async function call(
  socket: string,
  path: string,
  message: Buffer,
  signal: AbortSignal,
): Promise<number> {
  const connection = createConnection(socket);
  const session = connect("http://localhost", { createConnection: () => connection });
  try {
    return await new Promise((resolve, reject) => {
      let bytes = 0;
      let isOk = false;
      const fail = (error: Error) => reject(new IoError("unreachable", error.message));
      const readStatus = (headers: IncomingHttpHeaders) => {
        const status = headers["grpc-status"];
        if (status === undefined) return;
        if (status === "0") isOk = true;
        else
          reject(new IoError("refused", `${headers["grpc-message"] ?? `gRPC status ${status}`}`));
      };
      connection.on("error", fail);
      session.on("error", fail);
      const headers = {
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
      };
      const frame = Buffer.concat([Buffer.alloc(frameHeaderBytes), message]);
      frame.writeUInt32BE(message.length, 1);
      session
        .request(headers, { signal })
        .on("response", readStatus)
        .on("trailers", readStatus)
        .on("error", fail)
        .on("data", (chunk: Buffer) => {
          bytes += chunk.length;
        })
        .on("close", () => {
          if (isOk) resolve(bytes - frameHeaderBytes);
          else fail(new Error(`${socket} closed the connection`));
        })
        .end(frame);
    });
  } finally {
    session.destroy();
    connection.destroy();
  }
}
