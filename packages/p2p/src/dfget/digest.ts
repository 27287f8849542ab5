// The digests that `dfget --digest` checks.

import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { err, ok, type Result } from "@sampan/env";

export interface FileDigest {
  readonly algorithm: string;
  /** Lower-case hexadecimal, except that a CRC-32 is decimal, as Dragonfly writes it. */
  readonly value: string;
  /** Text that is hashed before the content, as for a Git object ID. */
  readonly prefix?: string;
}

const hexDigits = new Map([
  ["sha256", 64],
  ["sha512", 128],
  ["sha1", 40],
  ["md5", 32],
]);

/** Parses `ALGORITHM:VALUE`. The error is a clause whose subject is the text. */
export function parseFileDigest(text: string): Result<FileDigest, string> {
  const [, algorithm, value = ""] = /^([^:]+):(.*)$/s.exec(text.trim().toLowerCase()) ?? [];
  if (algorithm === undefined) return err("does not name an algorithm");
  if (algorithm === "crc32") {
    if (!/^\d{1,10}$/.test(value) || Number(value) >= 2 ** 32) {
      return err("is not a CRC-32 in decimal");
    }
    return ok({ algorithm, value: String(Number(value)) });
  }
  const digits = hexDigits.get(algorithm);
  if (digits === undefined) return err(`has the unknown algorithm "${algorithm}"`);
  if (value.length === digits && /^[0-9a-f]+$/.test(value)) return ok({ algorithm, value });
  return err(`does not have ${digits} hexadecimal digits`);
}

/** Returns the value in the form of `FileDigest`. */
export async function computeDigest(
  algorithm: string,
  chunks: AsyncIterable<Uint8Array>,
  prefix = "",
): Promise<string> {
  if (algorithm === "crc32") {
    let sum = 0;
    for await (const chunk of chunks) sum = crc32(chunk, sum);
    return String(sum);
  }
  const hash = createHash(algorithm).update(prefix);
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest("hex");
}
