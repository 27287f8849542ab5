// Wraps the transactional commands in the store's admission check.

import type { Draft } from "../proto/codec.ts";
import type { KeyError } from "../proto/kvrpcpb.ts";
import type { Admission } from "./admission.ts";
import type { Command, CommandName, Commands } from "./commands.ts";

/** The commands whose response has a list of errors. */
const severalErrors: ReadonlySet<string> = new Set<CommandName>([
  "prewrite",
  "pessimisticLock",
  "pessimisticRollback",
  "flush",
]);

export function admitTransactional(commands: Commands, admission: Admission): Commands {
  const admitted = Object.entries(commands).map(([name, command]) => {
    const run = command as Command<"get">;
    const refuse = (reason: string) => refusalOf(name, reason);
    const guarded: Command<"get"> = (request, call) => {
      const asked = { mode: "transactional", context: request.context } as const;
      return admission.admit(asked, refuse, () => run(request, call));
    };
    return [name, guarded];
  });
  return Object.fromEntries(admitted);
}

/** Clients treat `abort` as final and do not retry. */
function refusalOf(name: string, reason: string): object {
  const error: Draft<KeyError> = { abort: reason };
  if (name === "coprocessor") return { otherError: reason };
  if (name === "deleteRange") return { error: reason };
  return severalErrors.has(name) ? { errors: [error] } : { error };
}
