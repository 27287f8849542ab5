// Writes of pulls ahead of the regular interval: because a buffer is filling up, or because retention
// cannot afford to lose a pull. A failing store never holds pulls up.

import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest, RepositoryName } from "@sampan/oci/model";

/** A manifest is idle after this time without a push or pull. A rule's window is at least a day. */
const idleMs = 12 * 3_600_000;
/** An evicted manifest counts as idle. */
const activeMax = 50_000;
/** The longest time that a pull waits for its write. */
const waitMsMax = 1_000;

/** Calls `onStart` just before it empties the buffers. */
type Write = (onStart: () => void) => Promise<void>;

export class EarlyWrites {
  readonly #env: Env;
  readonly #write: Write;
  /** When each manifest was last activated, on the wall clock. */
  readonly #active = new BoundedCache<string, number>({ max: activeMax });
  /** The write that has not begun. All pulls until then share it. */
  #next: Promise<void> | null = null;
  #awaited: Promise<void> | null = null;
  /** True from a failed or slow write until one succeeds. Requests are ignored meanwhile. */
  isStoreFailing = false;

  constructor(env: Env, write: Write) {
    this.#env = env;
    this.#write = write;
  }

  /** Returns true for the first pull of an idle manifest. Hot path. */
  activate(repository: RepositoryName, digest: Digest, pushedMs: number | undefined): boolean {
    const nowMs = this.#env.clock.now();
    if (pushedMs === undefined || Math.abs(nowMs - pushedMs) < idleMs) return false;
    const key = repository + digest;
    if (Math.abs(nowMs - (this.#active.get(key) ?? 0)) < idleMs) return false;
    this.#active.set(key, nowMs);
    return true;
  }

  request({ isAwaited }: { readonly isAwaited: boolean }): void {
    if (this.isStoreFailing) return;
    const onStart = (): void => {
      this.#next = null;
    };
    this.#next ??= Promise.resolve().then(() => this.#write(onStart));
    if (isAwaited) this.#awaited = this.#next;
  }

  /** Returns what the pull that was just noted must wait for, or null. Hot path. */
  takeWait(): Promise<void> | null {
    const writing = this.#awaited;
    if (writing === null) return null;
    this.#awaited = null;
    return waitAtMost(this.#env, waitMsMax, writing).then((result) => {
      if (result === null) this.isStoreFailing = true;
    });
  }
}
