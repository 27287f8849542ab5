// The keys of one backup, derived from a passphrase and a salt that no other backup has.

import { createCipheriv, createDecipheriv, createHmac, hkdfSync, scrypt } from "node:crypto";
import { IoError } from "@sampan/env";

export const encryptionScheme = "scrypt-aes-256-gcm";
export const saltBytes = 32;
/** The format fixes the cost, so that a manifest cannot make its reader use more than 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 * 1024 * 1024 };
const tagBytes = 16;

export interface Keys {
  /** It is stored, so that a wrong passphrase can be told from a damaged backup. */
  readonly check: string;
  /** The chunk's number is the nonce, so a chunk decrypts only in its own position. */
  encrypt(number: number, plain: Uint8Array): Buffer;
  /** Throws if the chunk was altered. */
  decrypt(number: number, stored: Buffer): Buffer;
  sign(bytes: Uint8Array): string;
  /** Returns independent keys for each salt, without the cost of a passphrase. */
  derive(salt: string): Keys;
}

export async function deriveKeys(passphrase: string, salt: Uint8Array): Promise<Keys> {
  if (passphrase === "") throw new IoError("passphrase", "the backup passphrase is empty");
  const derived = await new Promise<Buffer>((resolve, reject) => {
    // Keyboards and editors encode an accented letter in different ways.
    scrypt(passphrase.normalize("NFC"), salt, 80, cost, (error, bytes) =>
      error === null ? resolve(bytes) : reject(error),
    );
  });
  return keysOf(derived);
}

function keysOf(derived: Buffer): Keys {
  const cipherKey = derived.subarray(0, 32);
  const signingKey = derived.subarray(32, 64);
  return {
    check: derived.toString("hex", 64),
    encrypt(number, plain) {
      const cipher = createCipheriv("aes-256-gcm", cipherKey, nonce(number));
      return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
    },
    decrypt(number, stored) {
      const options = { authTagLength: tagBytes };
      const decipher = createDecipheriv("aes-256-gcm", cipherKey, nonce(number), options);
      decipher.setAuthTag(stored.subarray(-tagBytes));
      return Buffer.concat([decipher.update(stored.subarray(0, -tagBytes)), decipher.final()]);
    },
    sign: (bytes) => createHmac("sha256", signingKey).update(bytes).digest("hex"),
    derive: (salt) => keysOf(Buffer.from(hkdfSync("sha256", cipherKey, salt, "", derived.length))),
  };
}

function nonce(number: number): Buffer {
  const bytes = Buffer.alloc(12);
  bytes.writeUInt32BE(number, 8);
  return bytes;
}
