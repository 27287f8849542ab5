// Permissions as options take them: RESOURCE:ACTIONS.

import { InvalidArgumentError } from "commander";
import { warn } from "../../ignored-flags.ts";
import type { Terminal } from "../../terminal.ts";

export interface Permission {
  readonly resource: string;
  readonly action: string;
}

export function appendPermissions(text: string, before: unknown, terminal: Terminal): Permission[] {
  const [resource = "", actions = "", ...rest] = text.split(":").map((part) => part.trim());
  if (resource === "" || actions === "") {
    throw new InvalidArgumentError("expected RESOURCE:ACTIONS, such as repository:push,pull");
  }
  if (rest.length > 0) {
    warn(terminal, `":${rest.join(":")}" in ${text} is ignored; separate actions with commas`);
  }
  const added = actions.split(/\s*,\s*/).map((action) => ({ resource, action }));
  return [...((before as Permission[] | undefined) ?? []), ...added];
}

export function byResource(rights: readonly Partial<Permission>[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const { resource = "", action = "" } of rights) {
    const before = found.get(resource);
    found.set(resource, before === undefined ? action : `${before},${action}`);
  }
  return found;
}
