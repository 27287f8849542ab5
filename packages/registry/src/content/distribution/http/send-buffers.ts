// The buffers that files are sent from. They count against the memory budget, and are reused. Hot path.

import type { MemoryBudget, MemoryGrant } from "@sampan/env/memory";

const smallestBytes = 16 * 1024;
const idleBytesMax = 16 * 1024 * 1024;

export interface SendBuffer {
  /** At least as long as requested. It may contain parts of other blobs. */
  readonly bytes: Buffer;
  /** Call it once, when no read or write uses the buffer. */
  release(): void;
}

export class SendBuffers {
  readonly #budget: MemoryBudget;
  /** The longest idle comes first. */
  readonly #idle: Buffer[] = [];
  #idleBytes = 0;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** Waits for the budget. Throws IoError `unavailable` if it stays spent. */
  async take(owner: string, wanted: number): Promise<SendBuffer> {
    const size = sizeFor(wanted);
    return this.#lend(size, await this.#budget.takeFor(owner, "download", size));
  }

  /** Returns null if the budget has nothing to spare. */
  tryTake(wanted: number, shareMax?: number): SendBuffer | null {
    const size = sizeFor(wanted);
    const grant = this.#budget.tryTake(size, shareMax);
    return grant === null ? null : this.#lend(size, grant);
  }

  #lend(size: number, grant: MemoryGrant): SendBuffer {
    const at = this.#idle.findLastIndex(({ length }) => length === size);
    const [reused] = at < 0 ? [] : this.#idle.splice(at, 1);
    if (reused !== undefined) this.#idleBytes -= size;
    const bytes = reused ?? Buffer.allocUnsafeSlow(size);
    const release = (): void => {
      this.#idle.push(bytes);
      this.#idleBytes += size;
      while (this.#idleBytes > Math.min(idleBytesMax, this.#budget.idleBytesMax)) {
        this.#idleBytes -= this.#idle.shift()?.length ?? 0;
      }
      grant.release();
    };
    return { bytes, release };
  }
}

function sizeFor(wanted: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(wanted, smallestBytes)));
}
