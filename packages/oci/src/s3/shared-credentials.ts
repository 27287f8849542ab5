// Follows AWS's shared credentials file, to which agents such as Vault's write rotated keys. The SDK
// renews the credentials that expire, but would read this file only once.

import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import type { S3Client } from "@aws-sdk/client-s3";
import { type Env, err, ok, type Result } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";

/** How long keys from a file are used before it is read again. */
const keysAgeMsMax = 1_000;

/** The client must have the option `ignoreCache`. */
export function followSharedCredentials(env: Env, client: S3Client): void {
  const path = process.env["AWS_SHARED_CREDENTIALS_FILE"] || join(homedir(), ".aws/credentials");
  const read = async (): Promise<Result<string, string>> => {
    const text = await readFile(path, "utf8").catch(() => "");
    return /aws_secret_access_key\s*=\s*\S/.test(text) ? ok(text) : err(`${path} has no keys`);
  };
  const replace = async (): Promise<void> => {
    await client.config.credentials({ forceRefresh: true });
  };
  const options = { noun: "AWS credentials file", read, replace, mustSettle: true };
  let file: Promise<Reloadable<string> | null> | null = null;
  let retryAtMs = 0;
  // A file that is missing or half written now may have keys later, which the SDK may not have read.
  const open = async (isRetry: boolean): Promise<Reloadable<string> | null> => {
    retryAtMs = Infinity;
    const first = await read();
    if (first.ok)
      return new Reloadable<string>(env, { ...options, first: isRetry ? "" : first.value });
    retryAtMs = env.clock.monotonic() + keysAgeMsMax;
    return null;
  };
  client.middlewareStack.add(
    (next) => async (args) => {
      if (env.clock.monotonic() >= retryAtMs) file = open(file !== null);
      await (await file)?.latest(keysAgeMsMax);
      return next(args);
    },
    { step: "initialize", name: "sharedCredentials" },
  );
}
