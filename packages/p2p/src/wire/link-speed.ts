// Estimates how fast a link delivers data, from pings that follow the data.
//
// A completed write shows only that the kernel has the bytes, whereas a pong shows that the peer has
// everything before the ping. Only time spent waiting for the link counts: an idle, rate-limited or
// compressing sender does not make it look slow.

/** A ping follows at least this many bytes. */
export const probeBytes = 256 * 1024;
/** Maximum unanswered pings. At the limit, the next ping waits and covers more bytes. */
export const probesMax = 64;
/** The weight that earlier samples keep with each new one. */
const decay = 7 / 8;

interface Probe {
  readonly number: number;
  readonly bytes: number;
  /** When the first byte would have been written if the sender had never paused. */
  readonly startMs: number;
}

export class LinkSpeed {
  readonly #probes: Probe[] = [];
  #number = 0;
  /** Written since the last ping. */
  #unprobed = { bytes: 0, ms: 0 };
  #answeredMs = Number.NEGATIVE_INFINITY;
  /** Decaying sums, because pongs arrive in bunches and single samples are meaningless. */
  #bytes = 0;
  #ms = 0;

  /** Bytes per millisecond, or 0 before the first pong. */
  get speed(): number {
    return this.#bytes === 0 ? 0 : this.#bytes / this.#ms;
  }

  /** Records a write and how long it took. */
  wrote(bytes: number, ms: number): void {
    this.#unprobed.bytes += bytes;
    this.#unprobed.ms += ms;
  }

  /** Returns the number of a ping to send now, or null. It is never 0, the keepalive's number. */
  probe(nowMs: number): number | null {
    const { bytes, ms } = this.#unprobed;
    if (bytes < probeBytes || this.#probes.length === probesMax) return null;
    this.#unprobed = { bytes: 0, ms: 0 };
    this.#number = (this.#number % 0xffff_ffff) + 1;
    this.#probes.push({ number: this.#number, bytes, startMs: nowMs - ms });
    return this.#number;
  }

  answered(number: number, nowMs: number): void {
    const [probe] = this.#probes;
    if (probe?.number !== number) return;
    this.#probes.shift();
    this.#bytes = this.#bytes * decay + probe.bytes;
    this.#ms = this.#ms * decay + nowMs - Math.max(probe.startMs, this.#answeredMs);
    this.#answeredMs = nowMs;
  }
}
