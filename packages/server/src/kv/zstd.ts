// zstd for log backups. Node 20 lacks it: there, files are written uncompressed, and read in JavaScript.

import { promisify } from "node:util";
import zlib from "node:zlib";
import { errorMessage, IoError } from "@sampan/env";
import type { Zstd } from "@sampan/kv/store";

type ZlibCall = (
  input: Uint8Array,
  options: object,
  done: (error: Error | null, output: Buffer) => void,
) => void;

const { zstdCompress, zstdDecompress } = zlib as unknown as Record<string, ZlibCall | undefined>;
const compressionLevelParameter = 100;
/** Each chunk costs a round trip to the thread pool. A small result retains its whole chunk. */
const chunkSizeFor = (bytes: number): number => Math.min(bytes + 64, 512 * 1024);

export const zstd: Zstd = {
  async compress(content) {
    if (zstdCompress === undefined) return null;
    const params = { [compressionLevelParameter]: 1 };
    return await promisify(zstdCompress)(content, {
      params,
      chunkSize: chunkSizeFor(content.length),
    });
  },
  async decompress(content, bytesMax) {
    try {
      if (zstdDecompress === undefined) return await decompressInJavaScript(content, bytesMax);
      const options = { maxOutputLength: Math.max(bytesMax, 1), chunkSize: chunkSizeFor(bytesMax) };
      return await promisify(zstdDecompress)(content, options);
    } catch (error) {
      throw new IoError("corrupt", `invalid zstd data: ${errorMessage(error)}`, error);
    }
  },
};

async function decompressInJavaScript(content: Buffer, bytesMax: number): Promise<Buffer> {
  const { ByteReader, decompressZstd } = await import("@sampan/oci/layers");
  async function* input(): AsyncGenerator<Buffer> {
    yield content;
  }
  const blocks: Buffer[] = [];
  let bytes = 0;
  for await (const block of decompressZstd(new ByteReader(input()))) {
    bytes += block.length;
    if (bytes > bytesMax) throw new Error(`it expands to more than ${bytesMax} bytes`);
    blocks.push(block);
  }
  return Buffer.concat(blocks);
}
