// All tables of the registry.

import { accessTableFiles } from "../access/index.ts";
import { type AnyTable, baseTableFiles, tablesIn } from "../base/index.ts";
import { contentTableFiles } from "../content/index.ts";
import { deliveryTableFiles } from "../delivery/index.ts";
import { projectsTableFiles } from "../projects/index.ts";
import { recoveryTableFiles } from "../recovery/index.ts";
import { remoteTableFiles } from "../remote/index.ts";
import { securityTableFiles } from "../security/index.ts";
import * as operationTableFiles from "./table-files.ts";

export const tableFiles = [
  baseTableFiles,
  accessTableFiles,
  contentTableFiles,
  securityTableFiles,
  remoteTableFiles,
  deliveryTableFiles,
  projectsTableFiles,
  recoveryTableFiles,
  operationTableFiles,
];

export const tables: readonly AnyTable[] = tablesIn(...tableFiles);

/** Returns undefined for a key of a newer release. */
export function tableOf(key: Uint8Array): AnyTable | undefined {
  const text = Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
  return tables.find(
    ({ prefix, spec: { part } }) =>
      text.startsWith(prefix) && (part === undefined || key[prefix.length + 4] === part),
  );
}
