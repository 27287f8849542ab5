// Gets the tickets for an image's layers with one request to each supernode, when the client requests
// the first of them whole. The client may have a layer or read it lazily, so outside a roll-out a supernode
// omits the layers that no node has requested. Those get a `find`, with the layer's size.

import { type Env, ok } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import { ticketRenewalMs } from "../../identity/identity.ts";
import { type ImageBlobs, imageBlobsOf } from "../../source/image-blobs.ts";
import type { Caller } from "../../source/source.ts";
import type { FoundLayer } from "../../wire/image-messages.ts";
import type { Link } from "../../wire/link.ts";
import { type BlobRequest, inlineBytesMax } from "../../wire/messages.ts";
import type { Found, Supernodes } from "../supernodes/supernodes.ts";
import { loginKey } from "./permissions.ts";

type Route = Pick<Supernodes, "find" | "manifest" | "referrers" | "tokenHost">;

interface TicketRequest {
  readonly link: Link;
  /** Monotonic time of the request. */
  readonly askedAt: number;
  readonly layers: Promise<readonly FoundLayer[]>;
}

/** The image whose manifest a login has requested last in a repository. */
interface Pull {
  readonly sizes: ReadonlyMap<Digest, number>;
  /** The large layers that the client has not requested yet, the lowest first. */
  readonly remaining: Digest[];
  /** Null until the client requests a layer whole. */
  requests: ReadonlyMap<Digest, TicketRequest> | null;
}

/** The layers of an evicted pull are requested one by one. */
const pullsMax = 64;

/** `stopped` aborts when the agent stops. */
export function withImageTickets(
  { clock }: Env,
  supernodes: Supernodes,
  stopped: AbortSignal,
): Route {
  const pulls = new BoundedCache<string, Pull>({ max: pullsMax });

  /** Sends each supernode one request for the layers that it owns. */
  const requestTickets = (
    caller: Caller,
    wanted: readonly Digest[],
  ): Map<Digest, TicketRequest> => {
    const { credential, registry, repository } = caller;
    const askedAt = clock.monotonic();
    const requests = new Map<Digest, TicketRequest>();
    const owners = wanted.map((digest) => supernodes.ownerOf(digest));
    for (const owner of supernodes.connections) {
      const { link } = owner;
      const digests = wanted.filter((_, index) => owners[index] === owner);
      if (digests.length === 0 || link === null) continue;
      if (supernodes.readsOtherHost(link, registry)) continue;
      const query = { type: "find-image", credential, registry, repository, digests } as const;
      const layers = owner.ask(query, stopped).then(
        (reply) => (reply !== "late" && reply?.type === "image-found" ? reply.layers : []),
        // It is rejected only when the agent stops.
        () => [],
      );
      for (const digest of digests) requests.set(digest, { askedAt, link, layers });
    }
    return requests;
  };

  /** Each ticket is taken once, so a renewal or a retry always reaches a supernode. */
  const takeTicket = async (wanted: BlobRequest): Promise<Found | null> => {
    const pull = pulls.get(loginKey(wanted));
    const position = pull?.remaining.indexOf(wanted.digest) ?? -1;
    if (pull === undefined || position < 0) return null;
    // A runtime requests layers in order, so it has those that it has skipped.
    pull.requests ??= requestTickets(wanted, pull.remaining.slice(position));
    pull.remaining.splice(position, 1);
    const request = pull.requests.get(wanted.digest);
    const layer = (await request?.layers)?.find(({ digest }) => digest === wanted.digest);
    if (request === undefined || layer === undefined) return null;
    const { askedAt, link } = request;
    if (clock.monotonic() - askedAt >= Math.min(layer.validMs, ticketRenewalMs)) return null;
    // After a restart or a failover, only a `find` opens the layer's swarm.
    if (supernodes.ownerOf(wanted.digest)?.link !== link) return null;
    return {
      bytes: layer.bytes,
      ticket: layer.ticket,
      content: new Uint8Array(),
      issuedAt: askedAt,
    };
  };

  return {
    referrers: supernodes.referrers,
    tokenHost: supernodes.tokenHost,
    async manifest(wanted, signal) {
      const answer = await supernodes.manifest(wanted, signal);
      if (answer?.ok === false) pulls.delete(loginKey(wanted));
      const image = answer?.ok && !wanted.head ? imageBlobsOf(answer.value) : null;
      if (image !== null) pulls.set(loginKey(wanted), pullOf(image));
      return answer;
    },
    async find(wanted, signal) {
      const isWhole = !wanted.isHead && !wanted.isPart;
      const found = isWhole ? await unlessAborted(takeTicket(wanted), signal) : null;
      const size = pulls.get(loginKey(wanted))?.sizes.get(wanted.digest);
      const answer = found === null ? await supernodes.find(wanted, signal, size) : ok(found);
      if (answer?.ok === false) pulls.delete(loginKey(wanted));
      return answer;
    },
  };
}

function pullOf({ config, layers }: ImageBlobs): Pull {
  // A manifest may state a size that no blob has, and that does not fit in a message.
  const blobs = [config, ...layers].filter(({ size }) => size < 2 ** 48);
  const large = layers.filter(({ size }) => size > inlineBytesMax);
  return {
    sizes: new Map(blobs.map(({ digest, size }) => [digest, size])),
    remaining: large.length > 1 ? [...new Set(large.map(({ digest }) => digest))] : [],
    requests: null,
  };
}
