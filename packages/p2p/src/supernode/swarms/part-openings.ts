// What a supernode knows about the layers that it reads in parts, beyond the life of their swarms.
// Everything here is kept for one registry, so that another cannot affect its clients (ADR 0048).

import { ownBytes } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Signer } from "../../identity/identity.ts";
import type { HeldBlob } from "../../pieces/piece-store.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { HashList } from "../fetch/piece-check.ts";

/** A layer whose list is evicted is streamed again when it is next read. */
const listBytesMax = 32 * 1024 * 1024;
/** Far more than the exchange remembers of revoked openings. */
const revokedMax = 100_000;

export class PartOpenings {
  readonly #signer: Pick<Signer, "keyedHash">;
  readonly #lists = new BoundedCache<string, HashList>({
    max: listBytesMax,
    sizeOf: ({ hashes }) => hashes.length,
  });
  readonly #revoked = new BoundedCache<number, true>({ max: revokedMax });

  constructor(signer: Pick<Signer, "keyedHash">) {
    this.#signer = signer;
  }

  /**
   * Returns an opening that is the same for a layer and registry on every supernode and after a restart,
   * so that their unproven tickets stay valid among each other. It depends on the cluster's key, so
   * no caller can search for a name with the same one. Returns null if it was revoked.
   */
  openingOf(caller: BlobRequest): number | null {
    const hash = this.#signer.keyedHash(Buffer.from(`opening ${keyOf(caller)}`));
    const opening = Buffer.from(hash).readUInt32BE(0);
    return opening === 0 || this.#revoked.has(opening) ? null : opening;
  }

  revoke(opening: number): void {
    this.#revoked.set(opening, true);
  }

  findList(caller: BlobRequest): HashList | null {
    return this.#lists.get(keyOf(caller)) ?? null;
  }

  addList(caller: BlobRequest, list: HashList): void {
    this.#lists.set(keyOf(caller), { ...list, hashes: ownBytes(list.hashes) });
  }
}

/** Records that every piece of an unverified layer comes from the caller's registry. */
export async function noteSource(held: HeldBlob, caller: BlobRequest): Promise<void> {
  if (held.notes?.length === 0) await held.addNote?.(noteOf(caller));
}

export function isFromSource(held: HeldBlob, caller: BlobRequest): boolean {
  return held.notes?.length === 1 && held.notes[0] === noteOf(caller);
}

function noteOf({ registry }: BlobRequest): string {
  return JSON.stringify({ type: "source", registry: registry.toLowerCase() });
}

function keyOf({ digest, registry }: BlobRequest): string {
  return `${registry.toLowerCase()} ${digest}`;
}
