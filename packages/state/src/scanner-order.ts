// A disabled scanner cannot be chosen, but one that was chosen can be disabled. A plan keeps that order.

import type { Change } from "./change.ts";
import type { Scanner } from "./document/document.ts";
import { omit } from "./entries.ts";
import { defaultScanner, projectScanner, scanner } from "./kinds/scanners.ts";

const notice = "it is enabled until a later change, because a disabled scanner cannot be chosen";

const isDisabled = (value: unknown): boolean => (value as Scanner | undefined)?.enabled === false;

export function disableScannersLast(changes: Change[]): void {
  const disablings = changes.filter(
    ({ kind, before, after }) => kind === scanner.name && isDisabled(after) && !isDisabled(before),
  );
  for (const change of disablings) {
    const lastChoice = changes.findLastIndex(
      ({ kind, after }) =>
        (kind === defaultScanner.name || kind === projectScanner.name) && after === change.name,
    );
    if (lastChoice < 0) continue;
    const index = changes.indexOf(change);
    if (change.action === "update") {
      changes.splice(lastChoice, 0, ...changes.splice(index, 1));
      continue;
    }
    const enabled = omit(change.after, ["enabled"]);
    const fields = change.fields.filter((name) => name !== "enabled");
    changes[index] = { ...change, after: enabled, fields, notice };
    const disabling: Change = { ...change, action: "update", before: enabled, fields: ["enabled"] };
    changes.splice(lastChoice + 1, 0, disabling);
  }
}
