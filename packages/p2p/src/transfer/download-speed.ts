// Estimates how fast the network delivers pieces to this node, over all links together. Only time
// during which some piece was arriving counts, so a sender that is idle, waiting for its source or
// compressing does not make the network look slow.

const samplesMax = 32;

interface Sample {
  readonly bytes: number;
  readonly startMs: number;
  readonly endMs: number;
}

export class DownloadSpeed {
  /** Newest first. */
  readonly #samples: Sample[] = [];
  /** It is 0 before the first piece. */
  bytesPerMs = 0;

  /** Records a piece that has just arrived, with its size on the wire. */
  add(sample: Sample): void {
    if (this.#samples.unshift(sample) > samplesMax) this.#samples.pop();
    // One very slow piece must not stretch the period beyond that of the other samples.
    const firstMs = (this.#samples.at(-1) ?? sample).startMs;
    let countedFromMs = sample.endMs;
    let busyMs = 0;
    let totalBytes = 0;
    for (const { bytes, startMs, endMs } of this.#samples) {
      const fromMs = Math.min(Math.max(startMs, firstMs), countedFromMs);
      busyMs += Math.min(endMs, countedFromMs) - fromMs;
      countedFromMs = fromMs;
      totalBytes += bytes;
    }
    this.bytesPerMs = totalBytes / Math.max(busyMs, 1);
  }
}
