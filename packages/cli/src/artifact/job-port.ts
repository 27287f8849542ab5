// Sends requests to a supernode's preheat port.

import { errorMessage, IoError } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { createHttpClient } from "@sampan/oci/remote";
import { CommandFailure } from "../failure.ts";
import { printable } from "../output.ts";
import { explained, readCa } from "./connection.ts";

export interface SupernodeAccess {
  readonly url: string;
  readonly token: string;
  readonly isLocal: boolean;
}

interface Call {
  readonly method: "GET" | "POST" | "DELETE";
  readonly path: string;
  readonly body?: object;
}

export interface JobPort {
  /** Returns the response's `field`, and throws `CommandFailure` if there is none. */
  call<Value>(request: Call, field: string): Promise<Value>;
  close(): void;
}

const stallMs = 30_000;
const responseBytesMax = 64 * 1024 * 1024;

/** `action` completes "cannot" in an error. */
export async function openJobPort(
  env: Parameters<typeof createHttpClient>[0],
  access: SupernodeAccess,
  { action, caFile }: { readonly action: string; readonly caFile?: string | undefined },
): Promise<JobPort> {
  const ca = caFile === undefined ? {} : { ca: await readCa(caFile) };
  const http = createHttpClient(env, { stallMs, connectionsMax: 1, ...ca });
  return {
    close: () => http.close(),
    async call<Value>({ body, method, path }: Call, field: string): Promise<Value> {
      const url = new URL(access.url.replace(/\/+$/, "") + path);
      const content = Buffer.from(JSON.stringify(body ?? {}));
      const open = async function* (): AsyncGenerator<Uint8Array> {
        yield content;
      };
      try {
        const response = await http.send({
          method,
          url,
          headers: { authorization: `Bearer ${access.token}`, "content-type": "application/json" },
          ...(body === undefined ? {} : { body: { bytes: content.length, open } }),
          repeatable: method !== "POST",
        });
        const bytes = await response.bytes(responseBytesMax);
        const reply = tryParseJsonObject(Buffer.from(bytes).toString());
        if (response.status === 200 && reply?.[field] !== undefined) return reply[field] as Value;
        const other = `${url.origin} returned ${response.status}; is this a supernode's preheat port?`;
        const cause = printable(String(reply?.["message"] ?? other));
        throw new CommandFailure(`cannot ${action}: ${cause}`, response.status === 422 ? 2 : 1);
      } catch (error) {
        if (!access.isLocal || !(error instanceof IoError))
          throw explained(error, "an http:// URL");
        throw new CommandFailure(
          `cannot reach the local supernode; is it running? ${errorMessage(error)}`,
        );
      }
    },
  };
}
