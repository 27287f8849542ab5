// Delays responses while their link has much to send. Many small files or blobs at once would otherwise
// fill its send queue, which closes the link.

import { type Clock, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { controlBytesMax } from "../../wire/framed-link.ts";
import type { Link } from "../../wire/link.ts";

/** Leaves room for the largest response, and for other messages. */
const queuedBytesMax = controlBytesMax / 2;
/** The limit on the content of the responses that wait, for all links together. */
export const waitingBytesMax = 256 * 1024 * 1024;
const pollMs = 10;
const waitMsMax = 60_000;

type PacedLink = Pick<Link, "queuedBytes" | "send">;

export class PacedReplies {
  readonly #clock: Clock;
  /** Only the first waiting response of a link polls. */
  readonly #waiting = new WeakMap<PacedLink, Semaphore>();
  #waitingBytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws IoError `stalled` if the link has no room in time, or too much is waiting already. */
  async send(link: PacedLink, reply: Parameters<Link["send"]>[0], signal: AbortSignal) {
    if (link.queuedBytes <= queuedBytesMax) return link.send(reply);
    const bytes =
      "content" in reply && reply.content instanceof Uint8Array ? reply.content.length : 0;
    if (this.#waitingBytes + bytes > waitingBytesMax) {
      throw new IoError("stalled", "too many responses are waiting for slow links to agents");
    }
    const deadline = this.#clock.monotonic() + waitMsMax;
    const waiting = this.#waiting.getOrInsertComputed(link, () => new Semaphore(1));
    this.#waitingBytes += bytes;
    await waiting.acquire();
    try {
      while (link.queuedBytes > queuedBytesMax) {
        if (this.#clock.monotonic() >= deadline) {
          throw new IoError("stalled", "the link to the agent is too slow for the response");
        }
        await this.#clock.sleep(pollMs, signal);
      }
      link.send(reply);
    } finally {
      waiting.release();
      this.#waitingBytes -= bytes;
    }
  }
}
