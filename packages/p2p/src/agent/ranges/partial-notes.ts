// What a partly read layer needs in order to be served and shared after a restart: its last ticket, the
// accepted registries, its signed hashes and its list. They are notes in the layer's journal.
//
// A change of registries is noted before any piece that follows from it is stored. Otherwise the clients
// of an earlier registry could read that piece after a crash.

import type { PieceList } from "../../core/blob-state.ts";
import type { Membership } from "../../exchange/exchange.ts";
import type { HashBatch } from "../../exchange/signed-hashes.ts";

export interface Origins {
  /** In lower case. */
  readonly registries: readonly string[];
  /** False if every piece was read for one and the same registry. */
  readonly isMixed: boolean;
}

export interface PartialState extends Origins {
  readonly list: PieceList | null;
  readonly ticket: Uint8Array | null;
  readonly signedHashes: readonly HashBatch[];
}

/** Bytes are in base64. */
type Note =
  | (Origins & { readonly type: "basis"; readonly ticket: string; readonly dropsHashes: boolean })
  | { readonly type: "list"; readonly hashes: string; readonly registry: string }
  | {
      readonly type: "hashes";
      readonly first: number;
      readonly hashes: string;
      readonly signature: string;
    };

/** Returns null if the blob was not read in part. The signatures are checked when the swarm is entered. */
export function parseNotes(lines: readonly string[]): PartialState | null {
  let basis: Omit<PartialState, "signedHashes" | "list"> | null = null;
  let list: PieceList | null = null;
  let signedHashes: HashBatch[] = [];
  for (const note of lines.map(parseNote)) {
    if (note?.type === "hashes") {
      signedHashes.push({
        first: note.first,
        hashes: decode(note.hashes),
        signature: decode(note.signature),
      });
    } else if (note?.type === "list") {
      list = { hashes: decode(note.hashes), registry: note.registry };
    } else if (note?.type === "basis") {
      const { dropsHashes, isMixed, registries, ticket } = note;
      basis = { isMixed, registries, ticket: ticket === "" ? null : decode(ticket) };
      if (dropsHashes) signedHashes = [];
    } else basis = null;
  }
  return basis && { ...basis, list, signedHashes };
}

/** Returns null for a damaged note, which may have replaced the earlier ones. */
function parseNote(line: string): Note | null {
  try {
    const note = JSON.parse(line);
    const isBasis =
      note.type === "basis" && typeof note.ticket === "string" && Array.isArray(note.registries);
    const isBatch =
      note.type === "hashes" &&
      Number.isInteger(note.first) &&
      note.first >= 0 &&
      typeof note.hashes === "string" &&
      typeof note.signature === "string";
    const isList =
      note.type === "list" && typeof note.hashes === "string" && typeof note.registry === "string";
    return isBasis || isBatch || isList ? note : null;
  } catch {
    return null;
  }
}

export class PartialNotes {
  readonly #membership: Membership;
  #basis: string;
  #list: PieceList | null;
  #hashes: readonly HashBatch[];
  /** How many of `#hashes` are noted. */
  #noted: number;

  /** `restored` is the state with which the swarm has just been entered. */
  constructor(membership: Membership, restored: PartialState | null) {
    this.#membership = membership;
    this.#basis = restored === null ? "" : this.#summary(restored);
    this.#list = restored?.list ?? null;
    this.#hashes = restored === null ? [] : membership.signedHashes;
    this.#noted = this.#hashes.length;
  }

  /** Notes what has changed. Throws the piece store's errors. */
  async update(origins: Origins, list: PieceList | null): Promise<void> {
    const { held, signedHashes, ticket } = this.#membership;
    const dropsHashes = signedHashes !== this.#hashes;
    const basis = this.#summary(origins);
    const notes: Note[] = [];
    if (dropsHashes || basis !== this.#basis) {
      notes.push({
        type: "basis",
        ...origins,
        ticket: ticket === null ? "" : encode(ticket),
        dropsHashes,
      });
    }
    for (const { first, hashes, signature } of signedHashes.slice(dropsHashes ? 0 : this.#noted)) {
      notes.push({ type: "hashes", first, hashes: encode(hashes), signature: encode(signature) });
    }
    if (list !== null && list !== this.#list) {
      notes.push({ type: "list", hashes: encode(list.hashes), registry: list.registry });
    }
    this.#list = list;
    this.#basis = basis;
    this.#hashes = signedHashes;
    this.#noted = signedHashes.length;
    await Promise.all(notes.map((note) => held.addNote?.(JSON.stringify(note))));
  }

  /** A renewed ticket needs no note. */
  #summary({ isMixed, registries }: Origins): string {
    const { isSure, opening } = this.#membership.trust;
    return [isSure, opening, isMixed, ...registries.toSorted()].join(" ");
  }
}

function encode(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function decode(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}
