// BR's encryption of a backup's files: AES in counter mode, with one IV for each file.

import { createCipheriv } from "node:crypto";
import { IoError } from "@sampan/env";
import { type CipherInfo, EncryptionMethod } from "../../proto/brpb.ts";

export const ivBytes = 16;

const keyBits: Readonly<Record<number, number>> = {
  [EncryptionMethod.aes128Ctr]: 128,
  [EncryptionMethod.aes192Ctr]: 192,
  [EncryptionMethod.aes256Ctr]: 256,
};

export function isEncrypted(info: CipherInfo | null): boolean {
  const method = info?.cipherType ?? EncryptionMethod.plaintext;
  return method !== EncryptionMethod.unknown && method !== EncryptionMethod.plaintext;
}

/** Returns a function for the successive pieces of a file. In counter mode it also decrypts. */
export function createFileCipher(
  info: CipherInfo | null,
  iv: Uint8Array,
): (piece: Uint8Array) => Uint8Array {
  if (info === null || !isEncrypted(info)) return (piece) => piece;
  const { cipherType, cipherKey } = info;
  const bits = keyBits[cipherType];
  if (bits === undefined) {
    throw new IoError("invalid", `encryption method ${cipherType} is not supported; use AES-CTR`);
  }
  if (cipherKey.length * 8 !== bits || iv.length !== ivBytes) {
    throw new IoError("invalid", `the key must have ${bits / 8} bytes, and the IV ${ivBytes}`);
  }
  const cipher = createCipheriv(`aes-${bits}-ctr`, cipherKey, iv);
  return (piece) => cipher.update(piece);
}
