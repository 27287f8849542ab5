// Saves system settings.

import type { ApiConfiguration, ApiConfigurationChange } from "@sampan/registry/schema";
import { send } from "./client.ts";
import type { LabelOf } from "./difference-text.ts";
import { ifUnchanged } from "./records.ts";

export interface ConfigurationEdit {
  readonly shown: ApiConfiguration;
  readonly change: ApiConfigurationChange;
  /** Other settings on which the change depends, as a password does on its server's URL. */
  readonly related?: readonly string[];
  readonly labelOf?: LabelOf;
}

export function saveConfiguration({
  shown,
  change,
  related = [],
  labelOf,
}: ConfigurationEdit): Promise<unknown> {
  const names = [...Object.keys(change), ...related];
  const part = (items: ApiConfiguration) =>
    Object.fromEntries(names.map((name) => [name, items[name]?.value]));
  return ifUnchanged(
    "GET /configurations",
    { shown: part(shown), part, labelOf, isEdit: true },
    (headers) => send("PUT /configurations", { body: change, headers }),
  );
}
