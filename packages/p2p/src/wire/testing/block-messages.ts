// A sample of each message about blocked images.

import { computeDigest } from "@sampan/oci/model";

const digest = computeDigest(new Uint8Array());
const list = { id: "i".repeat(22), version: 2 ** 41 };
const keys = ["k".repeat(22)];

export const blockSamples = {
  "block-lists": { type: "block-lists", lists: [{ ...list, registry: "registry.example", keys }] },
  "ask-blocks": { type: "ask-blocks", keys },
  blocks: {
    type: "blocks",
    entries: [{ digest, prefixes: ["a/"], manifests: [], blobs: [digest] }],
  },
  "blocks-stored": { type: "blocks-stored", lists: [list] },
} as const;
