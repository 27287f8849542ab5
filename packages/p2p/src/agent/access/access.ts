// Authorizes blob reads. The piece store serves a client only if the upstream registry recently
// authorized that same client. The supernode makes the check; if none responds, the agent does.

import { type Env, IoError, ok, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { verifyDigest } from "@sampan/oci/model";
import type { BlockLists } from "../../blocks/block-lists.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { type CheckedRecords, recordedBlob } from "../../source/outage.ts";
import type { PublicRecord } from "../../source/public-content.ts";
import type { Refusal, Source } from "../../source/source.ts";
import { type BlobRequest, inlineBytesMax } from "../../wire/messages.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";
import { callerKey, type Permission, Permissions } from "./permissions.ts";

/** Methods throw the source's IoError if neither a supernode nor the source is reachable. */
export interface Access {
  /** Caches a grant for at most a minute. Denials are not cached. */
  find(wanted: BlobRequest, signal: AbortSignal): Promise<Result<Permission, Refusal>>;
  /** Bypasses the cache, to get a new ticket. */
  renew(wanted: BlobRequest, signal: AbortSignal): Promise<Result<Permission, Refusal>>;
}

export interface AccessDeps extends CheckedRecords {
  readonly supernodes: Pick<Supernodes, "find">;
  readonly source: Pick<Source, "find">;
  readonly store: Pick<PieceStore, "list">;
  readonly downloads: Pick<Downloads, "hasPartFor">;
  readonly blocks: { readonly lists: Pick<BlockLists, "noteRange"> };
}

export function createAccess(env: Env, deps: AccessDeps): Access {
  const { store } = deps;
  const permissions = new Permissions(env);
  const flights = new SingleFlight<string, Result<Permission, Refusal>>();

  const ask = async (
    wanted: BlobRequest,
    signal: AbortSignal,
  ): Promise<Result<Permission, Refusal>> => {
    const said = await askSupernode(deps, wanted, signal);
    const answer = said ?? (await askSource(deps, wanted, signal));
    if (answer.ok) permissions.add(wanted, answer.value, said === null ? "source" : "supernode");
    return answer;
  };
  const recall = async (wanted: BlobRequest, known: PublicRecord): Promise<Permission | null> => {
    const permission = { bytes: known.bytes, ticket: null, content: known.content };
    if (known.content !== null) return permission;
    const isHere =
      (known.proved && store.list().some((blob) => blob.digest === known.digest && blob.proved)) ||
      (await deps.downloads.hasPartFor(wanted).catch(() => false));
    // A running container reads many ranges, and each would wait for the registry to fail.
    if (isHere && wanted.isPart) permissions.add(wanted, permission, "records");
    return isHere ? permission : null;
  };
  const askOrRecall = (wanted: BlobRequest, signal: AbortSignal) => {
    return recordedBlob(deps, wanted, {
      ask: (one) => ask(one, signal),
      recall: (known) => recall(wanted, known),
    });
  };
  const renew: Access["renew"] = (wanted, signal) => {
    return flights.runUnlessAborted(callerKey(wanted), signal, (until) =>
      askOrRecall(wanted, until),
    );
  };
  return {
    renew,
    async find(wanted, signal) {
      if (wanted.isPart) deps.blocks.lists.noteRange(wanted.digest);
      const known = permissions.find(wanted);
      return known === null ? await renew(wanted, signal) : ok(known);
    },
  };
}

/** Returns null if no supernode responds. */
async function askSupernode(
  { supernodes }: AccessDeps,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<Result<Permission, Refusal> | null> {
  const answer = await supernodes.find(wanted, signal);
  if (answer === null || !answer.ok) return answer;
  const { bytes, content, issuedAt, ticket } = answer.value;
  if (wanted.isHead && content.length === 0) return ok({ bytes, ticket: null, content: null });
  if (ticket.length > 0) return ok({ bytes, ticket, issuedAt, content: null });
  if (content.length === 0 && bytes > inlineBytesMax) {
    return ok({ bytes, ticket: null, content: null, isInSegments: true });
  }
  if (content.length !== bytes || !verifyDigest(wanted.digest, content)) {
    throw new IoError(
      "corrupt",
      `digest mismatch: the content sent by the supernode does not match ${wanted.digest}`,
    );
  }
  return ok({ bytes, ticket: null, content });
}

async function askSource(
  { source }: AccessDeps,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<Result<Permission, Refusal>> {
  const found = await source.find(wanted, signal);
  return found.ok ? ok({ bytes: found.value.bytes, ticket: null, content: null }) : found;
}
