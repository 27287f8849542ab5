// Frees a body chunk's memory as soon as it has been copied, instead of waiting for garbage
// collection. node:http allocates every chunk, and V8 marks the whole heap after each 64 MiB of
// them. That happens sixteen or more times per GiB and takes half of an upload's time. Hot path.

import { MessageChannel, type MessagePort } from "node:worker_threads";

/** Smaller chunks cost little, and may share their memory with other buffers. */
const chunkBytesMin = 16 * 1024;

export interface ChunkRelease {
  /** Frees the chunk's memory. The chunk must not be used afterwards. */
  release(chunk: Uint8Array): void;
}

export function createChunkRelease(): ChunkRelease {
  // A buffer transferred through a closed port is detached and never delivered, so its memory is
  // freed at once (HTML standard, "message port post message steps").
  const nowhere: MessagePort = new MessageChannel().port1;
  nowhere.close();
  return {
    release(chunk: Uint8Array): void {
      const { buffer } = chunk;
      const isWhole = buffer.byteLength === chunk.byteLength;
      if (!isWhole || chunk.byteLength < chunkBytesMin || !(buffer instanceof ArrayBuffer)) return;
      nowhere.postMessage(null, [buffer]);
    },
  };
}
