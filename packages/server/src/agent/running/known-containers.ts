// The image of each running container, as it was when the agent first saw the container. The agent saves
// them, because a runtime forgets the digest when the node removes the image or moves its tag.

import { type Digest, parseDigest } from "@sampan/oci/model";
import type { Message } from "../grpc.ts";
import { type StateFile, text } from "../saved-state.ts";

export interface KnownContainer {
  /** containerd's namespace, or empty for a container that CRI lists. */
  readonly namespace: string;
  readonly id: string;
  /** Tells the container from an earlier one with the same ID. */
  readonly created: number;
  readonly name: string;
  readonly image: string;
  readonly digests: readonly Digest[];
}

/** Calls a method of the runtime. Throws an IoError. */
export type Send = (method: string, request?: Buffer) => Promise<Message>;

/** Leaves out repeated digests, and texts that are none. */
export function validDigests(texts: readonly string[]): Digest[] {
  const parsed = [...new Set(texts)].map((each) => parseDigest(each));
  return parsed.flatMap((digest) => (digest.ok ? digest.value : []));
}

export const knownContainersFile: StateFile<readonly KnownContainer[]> = {
  name: "running-containers.json",
  description: "the images of the running containers",
  empty: [],
  check: (containers) =>
    containers.map(({ created, digests, id, image, name, namespace }) => {
      if (validDigests(digests).length !== digests.length) throw new Error("a digest is malformed");
      const names = { name: text(name), image: text(image) };
      return { namespace: text(namespace), id: text(id), created, ...names, digests };
    }),
};
