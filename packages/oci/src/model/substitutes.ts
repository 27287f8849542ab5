// A source reports a substitute digest for a container whose image the node can no longer identify. The
// registry then keeps the images that the container could be running.
//
//   substitute   16 × "f" ‖ 3 digits of the hash of the repository's last component ‖ 45 of the identity's
//
// The three digits lead a registry that gets no names to the repository. There are so few because a caller
// who may not read names could test guesses against a longer hash.

import { hash } from "node:crypto";
import type { Digest } from "./digest.ts";
import { parseImageReference } from "./image-reference.ts";

const marker = `sha256:${"f".repeat(16)}`;
const digestChars = "sha256:".length + 64;

/** `identity` must be hard to guess, and must differ between the images that have had the name. */
export function substituteFor(image: string, identity: string): Digest {
  const reference = parseImageReference(image);
  const start = substitutePrefix(reference.ok ? reference.value.repository : "");
  return (start + hash("sha256", `${image}\n${identity}`, "hex")).slice(0, digestChars) as Digest;
}

export function isSubstitute(digest: Digest): boolean {
  return digest.startsWith(marker);
}

/** Returns the lowest and the highest substitute for the images of a repository. */
export function substituteBounds(repository: string): [Digest, Digest] {
  const padded = (digit: string) =>
    substitutePrefix(repository).padEnd(digestChars, digit) as Digest;
  return [padded("0"), padded("f")];
}

/** Mirrors and virtual projects change the start of a repository's name, but never its last component. */
export function lastComponent(repository: string): string {
  return repository.slice(repository.lastIndexOf("/") + 1);
}

function substitutePrefix(repository: string): string {
  return marker + hash("sha256", lastComponent(repository), "hex").slice(0, 3);
}
