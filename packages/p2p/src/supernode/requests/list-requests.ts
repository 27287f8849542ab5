// Answers the agents that need a layer's list of piece hashes before they serve a range of it (ADR 0048).

import { pieceHashBytes } from "@sampan/oci/model";
import type { Membership } from "../../exchange/exchange.ts";
import { hashesMax } from "../../wire/codec.ts";
import type { Link } from "../../wire/link.ts";
import type { PieceCheck } from "../fetch/piece-check.ts";

const messageBytes = hashesMax * pieceHashBytes;

export class ListRequests {
  readonly #membership: Membership;
  readonly #check: () => PieceCheck | null;
  /** The hashes that each agent got for its latest request. Null while it is waiting. */
  readonly #asked = new Map<Link, Uint8Array | null>();

  constructor(membership: Membership, check: () => PieceCheck | null) {
    this.#membership = membership;
    this.#check = check;
  }

  add(link: Link): void {
    const isFirst = !this.#asked.has(link);
    this.#asked.set(link, null);
    this.answer();
    // The agent then passes ranges through. It counts this as progress, so a repeated request gets none.
    if (isFirst && this.#asked.get(link) === null && !this.#check()?.isPrompt)
      this.#membership.send(link, { type: "list-pending" });
  }

  remove(link: Link): void {
    this.#asked.delete(link);
  }

  /** Sends the list to those that lack it. The digest may replace a registry's list by another. */
  answer(): void {
    if (this.#asked.size === 0) return;
    const list = this.#list();
    if (list === null) return;
    const { hashes, registry } = list;
    for (const [link, sent] of this.#asked) {
      if (sent === hashes) continue;
      this.#asked.set(link, hashes);
      for (let at = 0; at === 0 || at < hashes.length; at += messageBytes) {
        const part = { first: at / pieceHashBytes, hashes: hashes.subarray(at, at + messageBytes) };
        this.#membership.send(link, { type: "piece-list", registry, ...part });
      }
    }
    if (this.#membership.held.proved) this.#asked.clear();
  }

  /** Tells the waiting agents that the list is getting nearer, so that they see no stall. */
  announceProgress(): void {
    for (const [link, sent] of this.#asked) {
      if (sent === null) this.#membership.send(link, { type: "list-pending" });
    }
  }

  #list(): { readonly hashes: Uint8Array; readonly registry: string } | null {
    const { held } = this.#membership;
    if (!held.proved) return this.#check()?.list ?? null;
    const hashes: Uint8Array[] = [];
    for (let piece = 0; piece < held.have.length; piece++) {
      const hash = held.hash(piece);
      // Without a stored list, the co-located registry's pieces are hashed only when they are needed.
      if (hash === null) return { hashes: new Uint8Array(), registry: "" };
      hashes.push(hash);
    }
    return { hashes: Buffer.concat(hashes), registry: "" };
  }
}
