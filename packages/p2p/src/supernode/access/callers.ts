// The clients that the source authorized for a blob. The supernode has no credentials of its own,
// so it reads with theirs. They are held in memory only while the swarm is open.

import type { BlobRequest } from "../../wire/messages.ts";

/** Maximum credentials per blob. One that works is enough. */
const callersMax = 8;

export class Callers {
  /** Newest first, because the newest credential expires last. */
  #callers: readonly BlobRequest[] = [];
  #wake: () => void = () => undefined;

  get latest(): BlobRequest | null {
    return this.#callers[0] ?? null;
  }

  /** Returns the newest client that is not delayed, or else the newest. */
  choose(isDelayed: (caller: BlobRequest) => boolean): BlobRequest | null {
    return this.#callers.find((caller) => !isDelayed(caller)) ?? this.latest;
  }

  hasRegistry(registry: string): boolean {
    return this.#callers.some((caller) => caller.registry === registry);
  }

  add(caller: BlobRequest): void {
    this.#drop(caller);
    this.#callers = [caller, ...this.#callers].slice(0, callersMax);
    this.#wake();
  }

  /** Drops a rejected credential and adds anonymous access as the last resort. */
  refused(caller: BlobRequest): void {
    this.#drop(caller);
    if (caller.credential === "") return;
    const anonymous = { ...caller, credential: "" };
    this.#drop(anonymous);
    this.#callers = [...this.#callers, anonymous];
  }

  /** Resolves when a client is added or the signal aborts. */
  async next(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        signal.removeEventListener("abort", end);
        resolve();
      };
      this.#wake = end;
      signal.addEventListener("abort", end, { once: true });
    });
  }

  #drop({ registry, repository, credential }: BlobRequest): void {
    this.#callers = this.#callers.filter((one) => {
      return (
        one.credential !== credential || one.repository !== repository || one.registry !== registry
      );
    });
  }
}
