// The file in which an agent or a supernode keeps its lists of blocked images. It is outside the cache, so
// emptying that lifts no block.

import { parseBlockList } from "@sampan/oci/model";
import type { StoredBlocks } from "@sampan/p2p/agent";
import type { StateFile } from "../agent/saved-state.ts";

export const blocksFile: StateFile<StoredBlocks> = {
  name: "blocks.json",
  description: "the lists of blocked images",
  empty: { lists: [], undropped: [] },
  check: ({ lists, undropped }) => ({
    lists: lists.map((stored) => {
      const list = parseBlockList(stored);
      if (!list.ok) throw new Error(list.error);
      return list.value;
    }),
    undropped: [...undropped],
  }),
};
