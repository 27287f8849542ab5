// A minimal gRPC client for the image service of the Container Runtime Interface (CRI), through
// which the kubelet pulls.

import { connect, type IncomingHttpHeaders } from "node:http2";
import { createConnection } from "node:net";
import { IoError } from "@sampan/env";
import type { ContainerRuntime } from "@sampan/p2p/agent";

export interface ImageService extends ContainerRuntime {
  /** Throws an IoError unless the service responds. */
  check(signal: AbortSignal): Promise<void>;
}

/** A gRPC frame starts with a compression flag and the message's length. */
const frameHeaderBytes = 5;

export function createImageService(socket: string): ImageService {
  // Requests have ImageSpec { image = 1 } as field 1.
  const spec = (image: string) => encode(Buffer.from(image));
  return {
    async pull(image, login, signal) {
      // Field 2 is AuthConfig { username = 1, password = 2 }.
      const auth = login ? [encode(Buffer.from(login.username), Buffer.from(login.password))] : [];
      await call(socket, "PullImage", encode(spec(image), ...auth), signal);
    },
    // The response is empty if the image is absent.
    has: async (image, signal) =>
      (await call(socket, "ImageStatus", encode(spec(image)), signal)) > 0,
    check: async (signal) => void (await call(socket, "ImageFsInfo", encode(), signal)),
  };
}

/** Encodes a protobuf message of length-delimited fields, which are numbered from 1. */
function encode(...fields: readonly Buffer[]): Buffer {
  const parts = fields.flatMap((value, index) => {
    const header = [((index + 1) << 3) | 2];
    let length = value.length;
    for (; length > 0x7f; length >>>= 7) header.push((length & 0x7f) | 0x80);
    return [Buffer.from([...header, length]), value];
  });
  return Buffer.concat(parts);
}

/** Returns the size of the response's message. */
async function call(
  socket: string,
  method: string,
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
        ":path": `/runtime.v1.ImageService/${method}`,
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
