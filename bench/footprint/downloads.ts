// Downloads blobs with curl, and checks what arrives.

import { run } from "#harness/command";
import { verifyCopy } from "../p2p/random-blob.ts";
import type { Blob } from "../p2p/way.ts";

export interface Download {
  readonly url: string;
  readonly blob: Blob;
  /** The flags of curl for the token and the certificate. */
  readonly flags: readonly string[];
}

/** HTTP/1.1 gives each download its own connection, also to a server that offers HTTP/2. */
export function curl(args: readonly string[]): Promise<string> {
  return run("curl", ["--no-progress-meter", "--fail", "--http1.1", "--noproxy", "*", ...args]);
}

/** Discards the bytes, and throws unless each client has received the blob's size. */
export async function download({ url, blob, flags }: Download, clients = 1): Promise<void> {
  const parallel = ["--parallel", "--parallel-immediate", "--parallel-max", String(clients)];
  const targets = Array.from({ length: clients }, () => ["--output", "/dev/null", url]).flat();
  const sizes = await curl([...flags, ...parallel, "--write-out", "%{size_download} ", ...targets]);
  if (sizes !== `${blob.bytes} `.repeat(clients)) {
    throw new Error(`${url} has ${blob.bytes} bytes, but its clients received ${sizes}`);
  }
}

/** Throws unless the server sends the blob's content. */
export async function verifyDownload({ url, blob, flags }: Download, copy: string): Promise<void> {
  await curl([...flags, "--output", copy, url]);
  await verifyCopy(copy, blob);
}
