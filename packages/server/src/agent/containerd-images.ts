// Finds the snapshot to which containerd has unpacked each of its images.

import type { Message } from "./grpc.ts";

export interface UnpackedImage {
  readonly digest: string;
  readonly names: readonly string[];
  readonly chainId: string;
  /** False if no registry is known to have it. */
  readonly isPulled: boolean;
}

export async function listUnpackedImages(
  containerd: (method: string) => Promise<Message>,
  snapshotter: string,
): Promise<UnpackedImage[]> {
  const namesByDigest = new Map<string, string[]>();
  // Image { name = 1, target = 3 { digest = 2 } }
  for (const image of (await containerd("containerd.services.images.v1.Images/List")).messages(1)) {
    const digest = image.messages(3)[0]?.text(2) ?? "";
    namesByDigest.getOrInsert(digest, []).push(image.text(1));
  }
  // Info { digest = 1, labels = 5 }
  const content = (await containerd("containerd.services.content.v1.Content/List")).messages(1);
  const labels = new Map(content.map((info) => [info.text(1), [...info.map(5)]]));
  const valuesOf = (digest: string, prefix: string): string[] =>
    (labels.get(digest) ?? []).flatMap(([name, value]) => (name.startsWith(prefix) ? value : []));
  return [...namesByDigest].flatMap(([digest, names]) => {
    // The labels for garbage collection lead from an index through a manifest and a config to a snapshot.
    const reached = new Set([digest]);
    for (const each of reached) {
      for (const child of valuesOf(each, "containerd.io/gc.ref.content.")) reached.add(child);
    }
    const isPulled = valuesOf(digest, "containerd.io/distribution.source.").length > 0;
    return [...reached]
      .flatMap((each) => valuesOf(each, `containerd.io/gc.ref.snapshot.${snapshotter}`))
      .map((chainId) => ({ digest, names, chainId, isPulled }));
  });
}
