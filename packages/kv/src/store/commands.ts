// Types for the store's commands. A command is the same whether it arrives as a unary call or in a
// BatchCommands frame. The names are those of the frame's oneof fields.

import type { Draft } from "../proto/codec.ts";
import type { CommandRequest, CommandResponse } from "../proto/tikvpb.ts";
import type { Call } from "../rpc/handlers.ts";

export type CommandName = CommandRequest["type"];
export type RequestOf<Name extends CommandName> = Extract<CommandRequest, { type: Name }>["value"];
export type ResponseOf<Name extends CommandName> = Extract<
  CommandResponse,
  { type: Name }
>["value"];

export type Command<Name extends CommandName> = (
  request: RequestOf<Name>,
  call: Call,
) => Draft<ResponseOf<Name>> | Promise<Draft<ResponseOf<Name>>>;

export type Commands = { readonly [Name in CommandName]?: Command<Name> };
