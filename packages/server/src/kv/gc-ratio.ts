// TiKV's `gc.ratio-threshold`, the one setting that TiDB's `SET CONFIG` can change on a store. BR makes it
// negative to stop garbage collection during a log restore. The size of the value has no effect.

import type { IncomingMessage } from "node:http";
import { errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/store";
import type { Answer } from "../admin/admin-server.ts";
import { readBody } from "./pd-http-api.ts";

const name = "gc.ratio-threshold";
const bodyBytesMax = 4_096;

export class GcRatio {
  /** The value that this process was last given. */
  value = 1.1;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Handles `POST /config`, and never rejects. */
  async update(request: IncomingMessage): Promise<Answer> {
    // A browser sends a cross-site POST without a preflight request (CSRF).
    if (request.headers.origin !== undefined) {
      return { status: 403, text: "write requests from a browser are not allowed\n" };
    }
    try {
      const ratio = parseRatio((await readBody(request, bodyBytesMax)) ?? "");
      if (ratio === null) {
        return {
          status: 400,
          text: `only ${name} can be changed, with a body like {"${name}":1.1}\n`,
        };
      }
      await this.#store.setGcEnabled?.(ratio >= 0);
      this.value = ratio;
      return { text: "" };
    } catch (error) {
      return { status: 503, text: `cannot set ${name}: ${errorMessage(error)}\n` };
    }
  }
}

/** BR sends the number as a string. */
function parseRatio(body: string): number | null {
  try {
    const { [name]: value, ...others } = JSON.parse(body);
    const isValid = Object.keys(others).length === 0 && /^-?\d{1,9}(\.\d+)?$/.test(`${value}`);
    return isValid ? Number(value) : null;
  } catch {
    return null;
  }
}
