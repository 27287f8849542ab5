// gRPC calls over a Unix socket, and as much of protobuf as the container runtime's services need.

import { connect, type IncomingHttpHeaders } from "node:http2";
import { createConnection } from "node:net";
import { IoError } from "@sampan/env";

/** A gRPC frame starts with a compression flag and the message's length. */
const frameHeaderBytes = 5;
const responseBytesMax = 256 * 1024 * 1024;

/** containerd keeps the kubelet's containers in this namespace. */
export const kubeletNamespace = "k8s.io";

const statuses = { "not-found": "5", unimplemented: "12" } as const;

/** Returns null if the service refuses the call with this status. */
export function unlessStatus<Value>(
  status: keyof typeof statuses,
  calling: Promise<Value>,
): Promise<Value | null> {
  return calling.catch((error: unknown) => {
    if (error instanceof IoError && error.cause === statuses[status]) return null;
    throw error;
  });
}

/** Encodes a protobuf message of length-delimited fields, which are numbered from 1. */
export function encode(...fields: readonly (Buffer | string)[]): Buffer {
  return Buffer.concat(fields.map((value, index) => encodeField(index + 1, value)));
}

export function encodeField(number: number, content: Buffer | string): Buffer {
  const value = Buffer.from(content);
  const header = [(number << 3) | 2];
  let length = value.length;
  for (; length > 0x7f; length >>>= 7) header.push((length & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...header, length]), value]);
}

/** Returns the messages of the response. Throws IoError `refused` with the service's error and status. */
export async function call(
  to: string | { readonly socket: string; readonly namespace: string | undefined },
  path: string,
  message: Buffer,
  signal: AbortSignal,
): Promise<Buffer[]> {
  const { socket, namespace = kubeletNamespace } = typeof to === "string" ? { socket: to } : to;
  const connection = createConnection(socket);
  const session = connect("http://localhost", { createConnection: () => connection });
  try {
    return await new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      let isOk = false;
      const fail = (error: Error) => reject(new IoError("unreachable", error.message));
      const readStatus = (headers: IncomingHttpHeaders) => {
        const status = headers["grpc-status"];
        if (status === undefined) return;
        const reason = `${headers["grpc-message"] ?? `gRPC status ${status}`}`;
        if (status === "0") isOk = true;
        else reject(new IoError("refused", reason, status));
      };
      connection.on("error", fail);
      session.on("error", fail);
      const headers = {
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
        "containerd-namespace": namespace,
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
          if (bytes > responseBytesMax) fail(new Error(`the response of ${socket} is too large`));
          else chunks.push(chunk);
        })
        .on("close", () => {
          if (isOk) resolve(splitFrames(Buffer.concat(chunks)));
          else fail(new Error(`${socket} closed the connection`));
        })
        .end(frame);
    });
  } finally {
    session.destroy();
    connection.destroy();
  }
}

function splitFrames(body: Buffer): Buffer[] {
  const messages: Buffer[] = [];
  for (let at = 0; at + frameHeaderBytes <= body.length;) {
    const start = at + frameHeaderBytes;
    at = start + body.readUInt32BE(at + 1);
    messages.push(body.subarray(start, at));
  }
  return messages;
}

/** A decoded protobuf message. An absent field is zero or empty. */
export class Message {
  readonly #numbers = new Map<number, number>();
  readonly #values: { readonly field: number; readonly bytes: Buffer }[] = [];

  constructor(bytes: Buffer) {
    let at = 0;
    const varint = (): number => {
      for (let value = 0, scale = 1; ; scale *= 0x80) {
        const byte = bytes[at++];
        if (byte === undefined) throw new IoError("protocol", "a gRPC response is truncated");
        value += (byte & 0x7f) * scale;
        if (byte < 0x80) return value;
      }
    };
    while (at < bytes.length) {
      const tag = varint();
      const [field, wireType] = [tag >>> 3, tag & 7];
      if (wireType === 0) this.#numbers.set(field, varint());
      else {
        const length = wireType === 2 ? varint() : wireType === 1 ? 8 : 4;
        this.#values.push({ field, bytes: bytes.subarray(at, at + length) });
        at += length;
      }
    }
  }

  number(field: number): number {
    return this.#numbers.get(field) ?? 0;
  }

  text(field: number): string {
    return this.texts(field).at(-1) ?? "";
  }

  texts(field: number): string[] {
    return this.#all(field).map(String);
  }

  message(field: number): Message {
    return new Message(this.#all(field).at(-1) ?? Buffer.alloc(0));
  }

  messages(field: number): Message[] {
    return this.#all(field).map((bytes) => new Message(bytes));
  }

  map(field: number): Map<string, string> {
    return new Map(this.messages(field).map((pair) => [pair.text(1), pair.text(2)]));
  }

  #all(field: number): Buffer[] {
    return this.#values.filter((each) => each.field === field).map(({ bytes }) => bytes);
  }
}
