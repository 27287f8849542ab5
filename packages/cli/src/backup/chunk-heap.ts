// Sizes the heap of a command that passes many chunks of a backup along, and keeps few objects.

import { limitHeap } from "@sampan/server/config";

const MiB = 1024 * 1024;

export function sizeHeapForChunks(): void {
  limitHeap({ heapGrowthPercent: 100, semiSpaceBytes: 16 * MiB, bufferGrowthBytes: 64 * MiB });
}
