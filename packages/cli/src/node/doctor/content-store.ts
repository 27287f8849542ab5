// The finding of `sampan agent doctor` about containerd's content store.

import { formatBytes } from "@sampan/env/parse";
import type { ContainerdConfig } from "../containerd/config.ts";

export interface ContentStoreStatus {
  readonly directory: string;
  readonly layers: number;
  readonly bytes: number;
  readonly failure: string | null;
}

/** `store` is null if the agent uses none, and `containerd` if its configuration is unknown. */
export function checkContentStore(
  store: ContentStoreStatus | null,
  containerd: Pick<ContainerdConfig, "contentStore" | "discardsLayers"> | null,
): { check: string; good: boolean | null; says: string; next?: string }[] {
  const check = "layers";
  if (store?.failure) {
    const example = containerd === null ? "" : `, such as ${containerd.contentStore}`;
    const remedy = /^(ENOENT|ENOTDIR)\b/.test(store.failure)
      ? `--content-store must name the directory that contains blobs/sha256${example}`
      : "the agent's user must be able to list and read blobs/sha256 in it";
    const next = `${remedy}; see \`sampan docs peers#store-each-layer-once\``;
    return [{ check, good: false, says: `cannot read ${store.directory}: ${store.failure}`, next }];
  }
  if (store !== null && containerd?.discardsLayers) {
    const says =
      "containerd deletes layers after unpacking them, so the agent keeps its own copies";
    const next =
      "to share containerd's layers, set discard_unpacked_layers = false in its configuration";
    return [{ check, good: null, says, next }];
  }
  if (store !== null) {
    const says = `${store.layers} shared from ${store.directory} (${formatBytes(store.bytes)})`;
    return [{ check, good: true, says }];
  }
  if (containerd === null || containerd.discardsLayers) return [];
  const says = "the agent and containerd each keep a copy";
  const next = `to keep one, start the agent with --content-store ${containerd.contentStore}`;
  return [{ check, good: null, says, next }];
}
