// Keeps an agent's view of the runtime's store current, lists its layers to the supernodes, and
// answers their reads. supernode/holders.ts is the other end.

import { type Env, errorMessage } from "@sampan/env";
import { RateLimiter, runPeriodically } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";
import { holderLimits } from "../wire/holder-messages.ts";
import type { Link } from "../wire/link.ts";
import type { Message, MessageOf } from "../wire/messages.ts";
import type { RuntimeStore } from "./runtime-store.ts";

export interface SharingDeps {
  readonly store: RuntimeStore;
  /** The open links to supernodes. */
  readonly links: () => readonly Link[];
  /** Starts to seed a blob. */
  readonly offer: (digest: Digest) => Promise<void>;
  /** Stops seeding a blob. Returns false if a client is reading it. */
  readonly release: (digest: Digest) => boolean;
}

const scanMs = 2_000;
/** A supernode records only a few holders of each layer, so it needs others when those have left. */
const repeatMs = 600_000;
/** Further reads are refused. */
const readsMax = 256;

export class Sharing {
  readonly #env: Env;
  readonly #deps: SharingDeps;
  readonly #limit: RateLimiter;
  readonly #listed = new WeakMap<Link, { readonly digests: Set<Digest>; readonly until: number }>();
  #reads = 0;

  /** `uploadRate` is in bytes per second, or null for no limit. */
  constructor(env: Env, deps: SharingDeps, uploadRate: number | null) {
    this.#env = env;
    this.#deps = deps;
    this.#limit = new RateLimiter(env.clock, uploadRate);
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { release, store } = this.#deps;
    const scan = async (): Promise<void> => {
      await store.scan(release);
      this.announce();
    };
    const tasks = [scan, () => store.dropCopies(signal)];
    await Promise.all(
      tasks.map((run) => runPeriodically(this.#env.clock, { intervalMs: scanMs, run }, signal)),
    );
  }

  /** Sends each supernode the changes since its last list. */
  announce(): void {
    const now = this.#env.clock.monotonic();
    const digests = new Set(this.#deps.store.digests());
    for (const link of this.#deps.links()) {
      if (!link.supports("runtime-store")) continue;
      const before = this.#listed.get(link);
      const known = before !== undefined && now < before.until ? before : null;
      const added = [...digests].filter((digest) => !known?.digests.has(digest));
      const removed = [...(before?.digests ?? [])].filter((digest) => !digests.has(digest));
      this.#listed.set(link, { digests, until: known?.until ?? now + repeatMs });
      while (added.length + removed.length > 0) {
        const { digestsMax } = holderLimits;
        const some = { added: added.splice(0, digestsMax), removed: removed.splice(0, digestsMax) };
        link.send({ type: "holds", ...some });
      }
    }
  }

  /** Returns false unless the message is a supernode's read. A peer needs a ticket instead. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "read-held" || link.role !== "supernode") return false;
    void this.#answer(link, message);
    return true;
  }

  async #answer(link: Link, query: MessageOf<"read-held">): Promise<void> {
    const { digest, request } = query;
    this.#reads += 1;
    const content = await this.#read(query).catch((error: unknown) => {
      this.#env.log.warn("cannot read a layer for a supernode", {
        digest,
        reason: errorMessage(error),
      });
      return null;
    });
    this.#reads -= 1;
    link.send({ type: "held-part", request, content: content ?? new Uint8Array() });
  }

  async #read({ bytes, digest, end, start }: MessageOf<"read-held">): Promise<Uint8Array | null> {
    const isValid = start < end && end <= bytes && end - start <= holderLimits.partBytesMax;
    if (!isValid || this.#reads > readsMax) return null;
    this.#limit.spend(end - start);
    const debtMs = this.#limit.debtMs();
    if (debtMs > 0) await this.#env.clock.sleep(debtMs);
    await this.#deps.offer(digest);
    const held = await this.#deps.store.find(digest);
    try {
      return held?.proved && held.bytes === bytes ? await held.read(start, end) : null;
    } finally {
      held?.release();
    }
  }
}
