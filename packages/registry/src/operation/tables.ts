// All tables of the registry.

import * as accessTableFiles from "../access/table-files.ts";
import { type AnyTable, tablesIn } from "../base/meta/table-list.ts";
import * as baseTableFiles from "../base/table-files.ts";
import * as contentTableFiles from "../content/table-files.ts";
import * as deliveryTableFiles from "../delivery/table-files.ts";
import * as projectsTableFiles from "../projects/table-files.ts";
import * as recoveryTableFiles from "../recovery/table-files.ts";
import * as remoteTableFiles from "../remote/table-files.ts";
import * as securityTableFiles from "../security/table-files.ts";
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
