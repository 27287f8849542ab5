// Permissions as options take them: RESOURCE:ACTIONS.

import type { ApiPermission } from "@sampan/registry/schema";
import { InvalidArgumentError } from "commander";
import { warn } from "../../ignored-flags.ts";
import type { Terminal } from "../../terminal.ts";

export function appendPermissions(
  text: string,
  before: unknown,
  terminal: Terminal,
): ApiPermission[] {
  const [resource = "", actions = "", ...rest] = text.split(":").map((part) => part.trim());
  if (resource === "" || actions === "") {
    throw new InvalidArgumentError("expected RESOURCE:ACTIONS, such as repository:push,pull");
  }
  if (rest.length > 0) {
    warn(terminal, `":${rest.join(":")}" in ${text} is ignored; separate actions with commas`);
  }
  const added = actions.split(/\s*,\s*/).map((action) => ({ resource, action }));
  return [...((before as ApiPermission[] | undefined) ?? []), ...added];
}

export function byResource(rights: readonly Partial<ApiPermission>[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const { resource = "", action = "" } of rights) {
    const before = found.get(resource);
    found.set(resource, before === undefined ? action : `${before},${action}`);
  }
  return found;
}
