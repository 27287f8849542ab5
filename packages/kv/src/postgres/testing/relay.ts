// A TCP relay in front of a test server, which loses a chosen request or its reply.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export interface Fault {
  /** Applies to the next request that contains this text. */
  readonly text: string;
  readonly loses: "request" | "end of request" | "reply" | "end of reply";
  /** The connection stays open, as after a power cut. Otherwise it is closed. */
  readonly isSilent?: boolean;
}

export interface Relay {
  readonly port: number;
  /** Resolves when the fault has happened. */
  inject(fault: Fault): Promise<void>;
  /** Loses all requests until `redirect`, and closes nothing. Resolves at the first one. */
  hang(): Promise<void>;
  /** Closes all connections, and leads new ones to this port. */
  redirect(port: number): void;
  close(): void;
}

export async function startRelay(firstPort: number): Promise<Relay> {
  let serverPort = firstPort;
  const sockets = new Set<Socket>();
  let next: Fault | null = null;
  let onLoss: (() => void) | null = null;
  let onFault = (): void => undefined;
  const relay = createServer((client) => {
    const server = connect(serverPort, "127.0.0.1");
    let fault: Fault | null = null;
    let isBroken = false;
    const breakAfter = (socket: Socket, bytes: Uint8Array): void => {
      isBroken = true;
      socket.write(bytes);
      onFault();
      if (fault?.isSilent !== true) client.end();
    };
    client.on("data", (bytes: Buffer) => {
      if (onLoss !== null) return onLoss();
      if (next !== null && bytes.includes(next.text)) {
        fault = next;
        next = null;
      }
      if (isBroken) return;
      if (fault?.loses === "request") breakAfter(server, Buffer.alloc(0));
      else if (fault?.loses === "end of request") breakAfter(server, bytes.subarray(0, -1));
      else server.write(bytes);
    });
    server.on("data", (bytes: Buffer) => {
      if (isBroken) return;
      if (fault?.loses === "reply") breakAfter(client, Buffer.alloc(0));
      else if (fault?.loses === "end of reply") breakAfter(client, bytes.subarray(0, -1));
      else client.write(bytes);
    });
    for (const socket of [client, server]) {
      sockets.add(socket.setNoDelay());
      socket.on("error", () => undefined);
      socket.on("close", () => (socket === client ? server : client).destroy());
    }
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return {
    port: (relay.address() as AddressInfo).port,
    inject(fault) {
      next = fault;
      return new Promise((resolve) => {
        onFault = resolve;
      });
    },
    hang: () =>
      new Promise((resolve) => {
        onLoss = resolve;
      }),
    redirect(port) {
      onLoss = null;
      serverPort = port;
      for (const socket of sockets) socket.destroy();
    },
    close() {
      relay.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
