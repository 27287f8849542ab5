// The types of a store's key commands, by their names in BatchCommands.

import type { Draft } from "../../proto/codec.ts";
import type { CommandRequest, CommandResponse } from "../../proto/tikvpb.ts";

export type CommandName = CommandRequest["type"];
export type RequestOf<Name extends CommandName> = Draft<
  Extract<CommandRequest, { type: Name }>["value"]
>;
export type ResponseOf<Name extends CommandName> = Extract<
  CommandResponse,
  { type: Name }
>["value"];
