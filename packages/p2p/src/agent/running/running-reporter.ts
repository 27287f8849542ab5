// Lists the node's containers, and sends the changes to every supernode. While the listing fails, it sends
// nothing, so that the node counts as silent and its images stay protected.

import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import {
  changesOf,
  confirmEveryMs,
  type Digest,
  type NodeImages,
  nodeImagesOf,
  type RunningContainer,
  runningImagesMax,
} from "@sampan/oci/model";
import type { Link } from "../../wire/link.ts";
import { messageImagesMax, shortDigest, storedImagesMax } from "../../wire/running-messages.ts";

export interface RuntimeListing {
  readonly containers: readonly RunningContainer[];
  /** The images that the runtime has, whether or not they run. */
  readonly stored: readonly Digest[];
}

/** Throws an IoError unless the listing is complete. */
export type ListRuntime = (signal: AbortSignal) => Promise<RuntimeListing>;

export interface RunningReporterDeps {
  readonly list: ListRuntime;
  /** Returns the open links to supernodes. */
  readonly links: () => readonly Link[];
}

interface Listed {
  readonly running: NodeImages;
  readonly stored: readonly number[];
}

/** Its times are monotonic. */
interface Sent extends Listed {
  readonly at: number;
  readonly wholeAt: number;
}

const listEveryMs = 3_000;
/** A confirmation also repairs a registry whose metadata has gone back. */
const confirmMs = confirmEveryMs / 5;
/** A supernode that had no room for the list gets another chance after this time. */
const wholeEveryMs = 3_600_000;

export class RunningReporter {
  readonly #env: Env;
  readonly #deps: RunningReporterDeps;
  readonly #sent = new WeakMap<Link, Sent>();
  readonly #run: number;
  #listing = 0;
  /** Null until a listing succeeds, and after one has failed. */
  #listed: Listed | null = null;
  #failure: string | null = null;

  constructor(env: Env, deps: RunningReporterDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#run = env.random.int(2 ** 32);
  }

  /** Reports to each supernode for which a report is due. */
  announce(): void {
    if (this.#listed === null) return;
    for (const link of this.#deps.links())
      if (link.supports("running")) this.#send(link, this.#listed);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#env;
    do {
      try {
        this.#listed = await this.#list(signal);
        this.#listing += 1;
        if (this.#failure !== null) log.info("listing the running containers works again");
        this.#failure = null;
        this.announce();
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof IoError)) throw error;
        const reason = error.message;
        if (reason !== this.#failure) log.warn("cannot list the running containers", { reason });
        [this.#listed, this.#failure] = [null, reason];
      }
    } while (await sleepUnlessAborted(clock, listEveryMs, signal));
  }

  async #list(signal: AbortSignal): Promise<Listed> {
    const listing = await this.#deps.list(signal);
    const running = nodeImagesOf(listing.containers);
    if (running.images.size > runningImagesMax)
      throw new IoError("too-large", `the node runs more than ${runningImagesMax} images`);
    const digests = [...new Set([...running.images.keys(), ...listing.stored])];
    const stored = digests.slice(0, storedImagesMax).map(shortDigest);
    return { running, stored: stored.sort((a, b) => a - b) };
  }

  #send(link: Link, listed: Listed): void {
    const now = this.#env.clock.monotonic();
    const last = this.#sent.get(link);
    const known = last !== undefined && now - last.wholeAt < wholeEveryMs ? last : null;
    const hasStored = known?.stored.join() === listed.stored.join();
    if (hasStored && known.running.state === listed.running.state && now - known.at < confirmMs)
      return;
    const { images, since } = changesOf(known?.running ?? null, listed.running);
    const isWhole = since === null;
    this.#sent.set(link, { ...listed, at: now, wholeAt: isWhole ? now : (known?.wholeAt ?? now) });
    for (let at = 0, hasMore = true; hasMore; at += messageImagesMax) {
      hasMore = at + messageImagesMax < images.length;
      link.send({
        type: "running",
        run: this.#run,
        listing: this.#listing,
        isWhole,
        hasMore,
        images: images.slice(at, at + messageImagesMax),
        ...(!hasMore && (isWhole || !hasStored) && { stored: listed.stored }),
      });
    }
  }
}
