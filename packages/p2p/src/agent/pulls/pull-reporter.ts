// Sends the state of each pull to the supernode that owns its image. A supernode that is new to the agent, or
// has restarted, gets the pulls that have ended too.

import type { Clock } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { rankByRendezvous } from "../../core/index.ts";
import { type Link, rendezvousName } from "../../wire/link.ts";
import { imageKey, type PullBytes } from "../../wire/roll-out-messages.ts";
import type { Pull } from "./pull.ts";

interface Sent {
  /** Weak, because a closed link holds its buffers. */
  readonly link: WeakRef<Link>;
  readonly at: number;
  /** The state, with its cause once the pull has ended. */
  readonly outcome: string;
  /** Changes with anything that is worth a report. */
  readonly summary: string;
  readonly bytes: PullBytes;
  readonly savedBytes: number;
}

/** A change of state is reported at once. A lazy container goes on reading after its pull has ended. */
const intervalMs = { pulling: 2_000, ended: 10_000 };
const noBytes: PullBytes = { fromPeers: 0, fromSupernode: 0, fromSource: 0 };

export class PullReporter {
  readonly #clock: Clock;
  readonly #links: () => readonly Link[];
  /** The latest report to each supernode, by its address. */
  readonly #sent = new WeakMap<Pull, Map<string, Sent>>();
  readonly #withdrawn = new WeakMap<Pull, WeakSet<Link>>();

  /** `links` returns the open links to supernodes. */
  constructor(clock: Clock, links: () => readonly Link[]) {
    this.#clock = clock;
    this.#links = links;
  }

  begun({ image }: Pull, blobs: readonly Digest[]): void {
    for (const link of this.#links()) link.send({ type: "pull-begun", image, blobs });
  }

  /** Sends the report if it is due. Returns false if a change is left for a later call. */
  report(pull: Pull): boolean {
    const now = this.#clock.monotonic();
    if (pull.isWithdrawn) this.#withdraw(pull);
    const progress = pull.progress(now);
    if (progress === null) return true;
    const { image, manifests, savedBytes, size } = pull;
    const { cause, movedBytes, state } = progress;
    const outcome = state === "pulling" ? state : `${state} ${cause}`;
    const total = { ...pull.bytes };
    const summary = [state, cause, movedBytes, savedBytes, ...Object.values(total)].join();
    const sent = this.#sent.getOrInsertComputed(pull, () => new Map());
    const links = this.#links();
    const [owner] = rankByRendezvous(links.map(rendezvousName), imageKey(image));
    let isCurrent = true;
    for (const link of links) {
      const name = rendezvousName(link);
      const earlier = sent.get(name);
      const last = earlier?.link.deref() === link ? earlier : undefined;
      // An earlier owner goes on getting reports, or it would show the node as pulling for ever.
      if (earlier === undefined ? name !== owner : last?.summary === summary) continue;
      if (
        last?.outcome === outcome &&
        now - last.at < intervalMs[state === "pulling" ? state : "ended"]
      ) {
        isCurrent = false;
        continue;
      }
      const added = subtract(total, earlier?.bytes ?? noBytes);
      sent.set(name, {
        link: new WeakRef(link),
        at: now,
        outcome,
        summary,
        bytes: total,
        savedBytes,
      });
      const saved = link.supports("deltas") && {
        saved: { total: savedBytes, added: savedBytes - (earlier?.savedBytes ?? 0) },
      };
      const isUnknown = cause === "preheat-stopped" && !link.supports("stopped-preheats");
      link.send({
        type: "pull-report",
        image,
        manifests,
        size,
        total,
        added,
        ...progress,
        ...saved,
        cause: isUnknown ? "client-stopped" : cause,
      });
    }
    return isCurrent;
  }

  /** Any supernode may have a report from before the agent's start. A later call reaches new links. */
  #withdraw(pull: Pull): void {
    const notified = this.#withdrawn.getOrInsertComputed(pull, () => new WeakSet());
    for (const link of this.#links()) {
      if (!notified.has(link)) link.send({ type: "pull-withdrawn", image: pull.image });
      notified.add(link);
    }
  }
}

function subtract(a: PullBytes, b: PullBytes): PullBytes {
  return {
    fromPeers: a.fromPeers - b.fromPeers,
    fromSupernode: a.fromSupernode - b.fromSupernode,
    fromSource: a.fromSource - b.fromSource,
  };
}
