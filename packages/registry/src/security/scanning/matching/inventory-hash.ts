// Identifies an inventory by its contents. Builds of one application often have the same packages, and
// therefore the same findings.

import { hash } from "node:crypto";
import type { Inventory } from "@sampan/scanner/model";

/** Leaves out the layers that the packages came from. 22 characters hold 132 bits. */
export function hashInventory({ packages, ...rest }: Inventory): string {
  const text = JSON.stringify([rest, packages.map(({ layer, ...fields }) => fields)]);
  return hash("sha256", text, "base64url").slice(0, 22);
}
