// The replies of the job API, and the reading of its request bodies.

import type { IncomingMessage } from "node:http";
import { err, ok, type Result } from "@sampan/env";

export interface Reply {
  readonly status: number;
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export async function readJson(
  request: IncomingMessage,
  bodyBytesMax = 128 * 1024,
): Promise<Result<unknown, Reply>> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  // The rest of a large body is read and dropped, so that the client receives the response.
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bodyBytesMax) chunks.push(chunk);
  }
  if (bytes > bodyBytesMax) return err(failure(413, `the body exceeds ${bodyBytesMax} bytes`));
  try {
    return ok(JSON.parse(new TextDecoder().decode(Buffer.concat(chunks))));
  } catch {
    return err(failure(400, "the body is not valid JSON"));
  }
}

export function wrongMethod(allow: string): Reply {
  return { ...failure(405, `this path supports ${allow}`), headers: { allow } };
}

export function failure(status: number, message: string): Reply {
  return { status, body: { message } };
}
