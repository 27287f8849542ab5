// Tells a slow client from a stalled one. A socket's timeout restarts only when a write completes, and Linux
// accepts more only after a third of a send buffer of several MiB has drained, which can take a slow client
// minutes. So this watches the kernel's count of unacknowledged bytes. Without /proc, it sees no progress.

import { fstatSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Server, Socket } from "node:net";

const samplesPerStall = 8;
const tables = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

interface Delivery {
  readonly queuedBytes: number | undefined;
  /** The number of samples since the queue last changed. */
  readonly quietSamples: number;
}

export class DeliveryWatch {
  /** The `bytesWritten` of each socket at the last sample. */
  readonly #sockets = new Map<Socket, number>();
  /** The key is the inode, which a TLS socket shares with the socket beneath it. */
  #deliveries = new Map<number, Delivery>();
  #timer: NodeJS.Timeout | undefined;
  #isSampling = false;

  constructor(server: Server, stallMs: number) {
    const watch = (socket: Socket): void => {
      // Like the timeouts of sockets, this runs in real time.
      this.#timer ??= setInterval(() => void this.sample(), stallMs / samplesPerStall).unref();
      this.#sockets.set(socket, 0);
      socket.once("close", () => {
        this.#sockets.delete(socket);
        if (this.#sockets.size > 0) return;
        clearInterval(this.#timer);
        this.#timer = undefined;
      });
    };
    server.on("connection", watch).on("secureConnection", watch);
  }

  /** Returns true if a write is waiting, and the client has received bytes within the last `stallMs`. */
  isDelivering(socket: Socket): boolean {
    const delivery = this.#deliveries.get(inodeOf(socket));
    return delivery !== undefined && delivery.quietSamples < samplesPerStall;
  }

  /** Reads the kernel's tables only if a write has waited since the last sample. */
  async sample(): Promise<void> {
    if (this.#isSampling) return;
    const blocked: number[] = [];
    for (const [socket, written] of this.#sockets) {
      if (socket.writableLength === 0) continue;
      if (socket.bytesWritten === written) blocked.push(inodeOf(socket));
      else this.#sockets.set(socket, socket.bytesWritten);
    }
    this.#isSampling = true;
    const queues = blocked.length === 0 ? null : await readSendQueues();
    this.#isSampling = false;
    this.#deliveries = new Map(
      blocked.map((inode) => [inode, advance(this.#deliveries.get(inode), queues?.get(inode))]),
    );
  }
}

/** The kernel can skip a row while its table changes, so a missing count is no progress. */
function advance(last: Delivery | undefined, queuedBytes = last?.queuedBytes): Delivery {
  if (last?.queuedBytes === undefined) return { queuedBytes, quietSamples: samplesPerStall };
  return {
    queuedBytes,
    quietSamples: queuedBytes === last.queuedBytes ? last.quietSamples + 1 : 0,
  };
}

/** Returns -1 for a socket that is closed or only a stream. */
function inodeOf(socket: Socket & { _handle?: { fd?: number } | null }): number {
  try {
    return fstatSync(socket._handle?.fd ?? -1).ino;
  } catch {
    return -1;
  }
}

/** Returns `tx_queue` by inode (proc_net(5)). */
async function readSendQueues(): Promise<Map<number, number>> {
  const queues = new Map<number, number>();
  for (const path of tables) {
    const table = await readFile(path, "latin1").catch(() => "");
    for (const [, queue = "", inode] of table.matchAll(
      /^ *\d+:(?: +\S+){3} (\w+):\w+(?: +\S+){4} +([1-9]\d*)/gm,
    )) {
      queues.set(Number(inode), Number.parseInt(queue, 16));
    }
  }
  return queues;
}
