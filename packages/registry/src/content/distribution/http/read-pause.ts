// Batches the reads of a long body by letting bytes accumulate in the kernel. If data arrives in 32
// KiB pieces, each wakes the process, which costs more than reading the piece. After a short pause,
// a few full reads take everything that has arrived. A client that fills every read is never
// paused. If a pause gathers little, pauses back off exponentially: the receive window may be
// limiting that client, and a pause would slow it further. Hot path.

import type { Clock, Timer } from "@sampan/env";

/** Shorter bodies end before a pause would pay off. */
export const unpausedBytes = 1024 * 1024;
/** Slightly less than a full read: libuv reads 64 KiB, some of which is HTTP framing. */
export const burstBytesMin = 48 * 1024;
/**
 * A pause is worthwhile if it gathers this much, which is more than a small receive window holds.
 */
export const gatheredBytesMin = 96 * 1024;
/** A gigabit link delivers 250 kB in this time, and Linux receive buffers grow to several MiB. */
const pauseMs = 2;

/** The subset of a socket that is used here. */
interface Readings {
  pause(): unknown;
  resume(): unknown;
}

export class ReadPause {
  readonly #socket: Readings;
  readonly #clock: Clock;
  #bytes = 0;
  #burstBytes = 0;
  #isBurst = false;
  /** True if the next burst is the first after a pause. */
  #isPaused = false;
  /** The body offset before which no pause starts. */
  #pauseAfterBytes = unpausedBytes;
  #backOffBytes = unpausedBytes;
  #isOver = false;
  #timer: Timer | null = null;

  constructor(socket: Readings, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /** Records that `bytes` more of the body have arrived. */
  took(bytes: number): void {
    this.#bytes += bytes;
    this.#burstBytes += bytes;
    if (this.#isBurst || this.#bytes < this.#pauseAfterBytes) return;
    this.#isBurst = true;
    setImmediate(this.#afterBurst);
  }

  /** Call it when the body has ended. The socket is read normally again. */
  end(): void {
    this.#isOver = true;
    if (this.#timer === null) return;
    this.#timer.cancel();
    this.#wake();
  }

  /** Runs once the available data has been read. */
  readonly #afterBurst = (): void => {
    const bytes = this.#burstBytes;
    this.#isBurst = false;
    this.#burstBytes = 0;
    if (this.#isPaused) this.#judgePause(bytes);
    if (this.#isOver || bytes >= burstBytesMin || this.#bytes < this.#pauseAfterBytes) return;
    this.#isPaused = true;
    this.#socket.pause();
    // A timer may still be running, because a drained buffer resumes the socket by itself.
    this.#timer?.cancel();
    this.#timer = this.#clock.timer(pauseMs, this.#wake);
  };

  #judgePause(gatheredBytes: number): void {
    this.#isPaused = false;
    if (gatheredBytes >= gatheredBytesMin) {
      this.#backOffBytes = unpausedBytes;
      return;
    }
    this.#pauseAfterBytes = this.#bytes + this.#backOffBytes;
    this.#backOffBytes *= 2;
  }

  readonly #wake = (): void => {
    this.#timer = null;
    this.#socket.resume();
  };
}
