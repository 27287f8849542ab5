// Notices that many nodes are pulling one image, and opens the swarms of all its layers. Nodes that start
// together would otherwise find them closed, and each would ask again for every layer.

import { type Env, errorMessage } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { inlineBytesMax, type MessageOf, type NodeId } from "../../wire/messages.ts";
import type { Swarms } from "../swarms/swarms.ts";
import type { Blobs } from "./blobs.ts";

export interface PullBurstsDeps {
  readonly blobs: Pick<Blobs, "find">;
  readonly swarms: Pick<Swarms, "admit">;
  readonly pieces: Pick<PieceStore, "usage">;
}

interface Burst {
  readonly nodes: Set<NodeId>;
  opened: Promise<unknown> | null;
}

/** A burst has this many nodes that request the same layers within `windowMs`. */
const nodesMin = 16;
const windowMs = 30_000;
const imagesMax = 256;
/** A layer that takes longer to open gets requests of its own. */
const waitMsMax = 2_000;
/** The layers beyond this share of the cache are left until a node needs them. */
const cacheShareMax = 0.25;

export class PullBursts {
  readonly #env: Env;
  readonly #deps: PullBurstsDeps;
  readonly #recent: BoundedCache<string, Burst>;

  constructor(env: Env, deps: PullBurstsDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#recent = new BoundedCache({ clock: env.clock, max: imagesMax });
  }

  /** Counts the request. In a burst, it waits briefly for the swarms. It grants the node nothing. */
  async add(node: NodeId, query: MessageOf<"find-image">): Promise<void> {
    const key = [query.registry, query.repository, ...query.digests].join(" ");
    const burst = this.#recent.get(key) ?? { nodes: new Set<NodeId>(), opened: null };
    if (burst.nodes.size === 0) this.#recent.set(key, burst, windowMs);
    if (burst.opened === null && burst.nodes.add(node).size === nodesMin) {
      const opening = this.#open(query).catch((error: unknown) => {
        this.#env.log.debug("cannot open the layers of a roll-out", { error: errorMessage(error) });
      });
      burst.opened = waitAtMost(this.#env, waitMsMax, opening);
    }
    await burst.opened;
  }

  async #open({
    credential,
    digests,
    registry,
    repository,
  }: MessageOf<"find-image">): Promise<void> {
    const { blobs, pieces, swarms } = this.#deps;
    const layers = await Promise.all(
      digests.map(async (digest) => {
        const caller = { credential, digest, registry, repository };
        const found = await blobs.find(caller);
        return { caller, bytes: found.ok ? found.value.bytes : 0 };
      }),
    );
    let room = pieces.usage.bytesMax * cacheShareMax;
    const admissions: Promise<unknown>[] = [];
    for (const { caller, bytes } of layers) {
      room -= bytes;
      if (room < 0) break;
      if (bytes > inlineBytesMax) admissions.push(swarms.admit(caller, bytes));
    }
    await Promise.all(admissions);
  }
}
