// Turns sections into a log file and its metadata file.

import type { Env } from "@sampan/env";
import { earliest, latest, type StoreId, type Timestamp } from "../../core/index.ts";
import {
  type CipherInfo,
  CompressionType,
  type DataFileInfo,
  FileType,
  Metadata,
  MetaVersion,
} from "../../proto/brpb.ts";
import type { Draft } from "../../proto/codec.ts";
import { createFileCipher, ivBytes } from "../backup/cipher.ts";
import type { Zstd } from "../backup/storage.ts";
import type { Section } from "./log-batch.ts";
import { type ChainFile, chainStart, digestOf } from "./log-chain.ts";
import { logFileName, sha256Of } from "./log-file.ts";

export interface SealOptions {
  readonly storeId: StoreId;
  readonly zstd: Zstd;
  readonly cipher: CipherInfo | null;
  readonly previous: ChainFile | null;
  readonly floorTs: Timestamp;
}

export interface SealedFile {
  readonly path: string;
  readonly pieces: readonly Uint8Array[];
  readonly metadata: Uint8Array;
  readonly link: ChainFile;
}

/** A smaller section is not worth a call to the compressor. */
const compressedBytesMin = 512;

/** The metadata lists one log file, so `br log truncate` removes both or neither, and never rewrites it. */
export async function sealFile(
  env: Env,
  sections: readonly Section[],
  options: SealOptions,
): Promise<SealedFile> {
  const { floorTs, storeId } = options;
  const previous = options.previous ?? { ...chainStart, sequence: 0 };
  const pieces: Uint8Array[] = [];
  const dataFilesInfo: Draft<DataFileInfo>[] = [];
  let length = 0n;
  for (const section of sections) {
    const { info, stored } = await sealSection(env, section, options);
    pieces.push(stored);
    dataFilesInfo.push({ ...info, rangeOffset: length, rangeLength: BigInt(stored.length) });
    length += BigInt(stored.length);
  }
  const minTs = sections.map((section) => section.minTs).reduce(earliest);
  const maxTs = sections.reduce((found, section) => latest(found, section.maxTs), previous.maxTs);
  const path = logFileName({ minTs, maxTs }, env.random.uuid());
  const metadata = Metadata.encode({
    storeId: BigInt(storeId),
    resolvedTs: floorTs,
    minTs,
    maxTs,
    fileGroups: [{ path, dataFilesInfo, minTs, maxTs, minResolvedTs: floorTs, length }],
    metaVersion: MetaVersion.v2,
  });
  const link = {
    storeId,
    sequence: previous.sequence + 1,
    digest: digestOf(metadata),
    floorTs,
    maxTs,
    previous: { digest: previous.digest, maxTs: previous.maxTs },
  };
  return { path, pieces, metadata, link };
}

async function sealSection(
  env: Env,
  section: Section,
  { cipher, floorTs, zstd }: SealOptions,
): Promise<{ readonly info: Draft<DataFileInfo>; readonly stored: Uint8Array }> {
  const content = section.buffer.subarray(0, section.bytes);
  const compressed = content.length < compressedBytesMin ? null : await zstd.compress(content);
  const info = {
    sha256: sha256Of(content),
    numberOfEntries: BigInt(section.count),
    minTs: section.minTs,
    maxTs: section.maxTs,
    resolvedTs: floorTs,
    regionId: BigInt(section.regionId),
    startKey: section.firstKey,
    endKey: section.lastKey,
    cf: section.family,
    // The deletion of a row is also a record that is put.
    type: FileType.put,
    isMeta: section.tableId === null,
    tableId: section.tableId ?? 0n,
    length: BigInt(content.length),
    // Short values count too: BR skips every metadata file that ends before the least of these.
    minBeginTsInDefaultCf: section.minStartTs,
    compressionType: compressed === null ? CompressionType.unknown : CompressionType.zstd,
  };
  if (cipher === null) return { info, stored: compressed ?? content };
  const fileIv = env.random.bytes(ivBytes);
  const stored = createFileCipher(cipher, fileIv)(compressed ?? content);
  const fileEncryptionInfo = {
    plainTextDataKey: new Uint8Array(),
    encryptionMethod: cipher.cipherType,
    fileIv,
    checksum: sha256Of(stored),
  };
  return { info: { ...info, fileEncryptionInfo }, stored };
}
