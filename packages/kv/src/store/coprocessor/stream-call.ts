// The handler of CoprocessorStream. It loads stream.ts, and with it TiDB's messages, on first use.

import { assert } from "@sampan/env";
import type { Tikv } from "../../proto/tikvpb.ts";
import type { Handler } from "../../rpc/handlers.ts";
import type { Commands } from "../commands.ts";

export function createCoprocessorStream({
  coprocessor,
}: Commands): Handler<(typeof Tikv)["methods"]["CoprocessorStream"]> {
  assert(coprocessor !== undefined, "the store has the Coprocessor command");
  return async function* (requests, call) {
    for await (const request of requests) {
      const { streamPages } = await import("./stream.ts");
      return yield* streamPages(coprocessor, request, call);
    }
  };
}
