// The concealed form of a digest, in which a block goes to callers that may not read its image. It is a
// valid digest, so it is stored and sent like one. Only a registry or a node that has the image can tell
// what it stands for, and the first digits let it find the image without hashing all of its digests.

import { hash } from "node:crypto";
import type { Digest } from "./digest.ts";

/** The algorithm, the colon and six digits. */
const keptChars = 13;
/** No real digest has these 96 bits, because finding such content is infeasible. */
const marker = "f".repeat(24);

export function isConcealed(digest: string): boolean {
  return digest.startsWith(marker, keptChars);
}

/** Returns a concealed digest unchanged. */
export function conceal(digest: Digest): Digest {
  if (isConcealed(digest)) return digest;
  const hashed = hash(digest.slice(0, digest.indexOf(":")), digest);
  return (digest.slice(0, keptChars) + marker + hashed).slice(0, digest.length) as Digest;
}

/** Returns the lowest and the highest digest that a concealed one can stand for. */
export function concealedBounds(concealed: Digest): readonly [Digest, Digest] {
  const padded = (digit: string): Digest =>
    concealed.slice(0, keptChars).padEnd(concealed.length, digit) as Digest;
  return [padded("0"), padded("f")];
}

/** Puts the plain digests first, and leaves out their concealed forms. */
export function preferPlain(digests: readonly Digest[]): Digest[] {
  const concealed = digests.filter(isConcealed);
  const plain = digests.filter((digest) => !isConcealed(digest));
  const known = new Set(concealed.length > 0 ? plain.map(conceal) : []);
  return [...plain, ...concealed.filter((digest) => !known.has(digest))];
}

/** Finds the values of a digest, also those that were added under its concealed form. Hot path. */
export class DigestIndex<Value> {
  readonly #values = new Map<string, Value[]>();
  /** The first digits of the concealed digests. Only a digest that has them is hashed. */
  readonly #starts = new Set<string>();

  get isEmpty(): boolean {
    return this.#values.size === 0;
  }

  add(digest: Digest, value: Value): void {
    this.#values.getOrInsert(digest, []).push(value);
    if (isConcealed(digest)) this.#starts.add(digest.slice(0, keptChars));
  }

  /** A tag has no values. */
  get(reference: string): readonly Value[] {
    const found = this.#values.get(reference) ?? [];
    if (!this.#starts.has(reference.slice(0, keptChars)) || isConcealed(reference)) return found;
    return [...found, ...(this.#values.get(conceal(reference as Digest)) ?? [])];
  }
}
