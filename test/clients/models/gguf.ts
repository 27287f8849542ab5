// The smallest GGUF file that `ollama create` accepts, with one tensor of random numbers. It cannot run.

import { randomBytes } from "node:crypto";

const version = 3;
const stringType = 8;
const float32Type = 0;
const alignment = 32;

/** `tensorBytes` must be a multiple of 32. */
export function ggufFile(tensorBytes: number): Buffer {
  const [tensors, entries, dimensions, offset] = [1, 1, 1, 0];
  const header = Buffer.concat([
    ...[Buffer.from("GGUF"), uint32(version), uint64(tensors), uint64(entries)],
    ...[text("general.architecture"), uint32(stringType), text("llama")],
    ...[text("token_embd.weight"), uint32(dimensions), uint64(tensorBytes / 4)],
    ...[uint32(float32Type), uint64(offset)],
  ]);
  const padding = Buffer.alloc((alignment - (header.length % alignment)) % alignment);
  return Buffer.concat([header, padding, randomBytes(tensorBytes)]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

function uint64(value: number): Buffer {
  return Buffer.concat([uint32(value), uint32(0)]);
}

function text(value: string): Buffer {
  return Buffer.concat([uint64(Buffer.byteLength(value)), Buffer.from(value)]);
}
