// Calls a store's commands as clients do, encoding and decoding every request and response.

import type { Draft } from "../../../proto/codec.ts";
import { CommandRequest, CommandResponse } from "../../../proto/tikvpb.ts";
import type { CommandName, Commands, RequestOf, ResponseOf } from "../../commands.ts";

export type Caller = <Name extends CommandName>(
  name: Name,
  request: Draft<RequestOf<Name>>,
) => Promise<ResponseOf<Name>>;

export function createCaller(commands: Commands): Caller {
  return async (type, draft) => {
    const request = CommandRequest.decode(encode(CommandRequest, type, draft));
    const command = commands[type];
    if (!request.ok || request.value === null || command === undefined) {
      throw new Error(`there is no command ${type}`);
    }
    const { signal } = new AbortController();
    const run = command as (request: unknown, call: unknown) => unknown;
    const answer = await run(request.value.value, { signal });
    const response = CommandResponse.decode(encode(CommandResponse, type, answer));
    if (!response.ok || response.value === null) throw new Error(`${type}: malformed response`);
    return response.value.value as ResponseOf<typeof type>;
  };
}

/** `type` and `value` match, which the compiler cannot infer through a generic name. */
function encode<Choice>(
  message: { encode(value: Draft<Choice>): Buffer },
  type: CommandName,
  value: unknown,
): Buffer {
  return message.encode({ type, value } as unknown as Draft<Choice>);
}
