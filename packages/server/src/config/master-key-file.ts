// Reads the master key file, which has one key on each line.

import { stat } from "node:fs/promises";
import { type Env, err, ok, type Result } from "@sampan/env";
import { readTextFile } from "../text-file.ts";
import type { Kind } from "./kind.ts";

const fileBytesMax = 64 * 1024;
const keyPattern = /^[\w+/-]{32,1024}={0,2}$/;
/** Rejects placeholders such as a row of zeros. A random key has more distinct characters. */
const distinctCharsMin = 8;
const remedy = "make a key with: openssl rand -base64 32";

export const masterKeyId: Kind<string> = {
  name: "ID",
  placeholder: "ID",
  allowed: "the ID that the registry printed, such as k4f2a09c1e77b3d5",
  parse(text) {
    const id = text.trim().toLowerCase();
    return /^k[0-9a-f]{15}$/.test(id) ? ok(id) : err("is not the ID of a master key");
  },
};

/** The error never quotes the content. */
export function parseMasterKeys(text: string): Result<string[], string> {
  const keys: string[] = [];
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const key = line.trim();
    if (key === "" || key.startsWith("#")) continue;
    if (!keyPattern.test(key) || new Set(key).size < distinctCharsMin)
      return err(
        `line ${index + 1} is not 32 to 1024 random characters of base64 or hex; ${remedy}`,
      );
    keys.push(key);
  }
  return keys.length > 0 ? ok(keys) : err(`it has no key; ${remedy}`);
}

export async function readMasterKeys(path: string): Promise<Result<string[], string>> {
  const file = await readTextFile(path, { noun: "master key file", bytesMax: fileBytesMax });
  if (!file.ok) {
    // The error for a missing file would print a key that was given in place of its path.
    const isKey = /[\w+/]{43}=$|(?:^|\/)[0-9a-f]{64}$/.test(path);
    return isKey ? err("--master-key-file must be the path of a file, not the key") : file;
  }
  const keys = parseMasterKeys(file.value.text);
  return keys.ok ? keys : err(`cannot use the master key file ${path}: ${keys.error}`);
}

/**
 * Returns a function that reads the file again. While the file is unusable it returns no keys, so that
 * the health check reports what the next start would find.
 */
export async function followMasterKeyFile(
  env: Env,
  path: string | null,
): Promise<Result<() => Promise<readonly string[]>, string>> {
  if (path === null) return ok(async () => []);
  const first = await readMasterKeys(path);
  if (!first.ok) return first;
  // A pipe can be read only once.
  if (!(await stat(path).catch(() => null))?.isFile()) return ok(async () => first.value);
  let problem: string | null = null;
  return ok(async () => {
    const keys = await readMasterKeys(path);
    if (!keys.ok && keys.error !== problem) env.log.warn(keys.error);
    problem = keys.ok ? null : keys.error;
    return keys.ok ? keys.value : [];
  });
}
