// All tables of the registry.

import * as accessTableFiles from "../features/areas/access-table-files.ts";
import * as baseTableFiles from "../features/areas/base-table-files.ts";
import * as contentTableFiles from "../features/areas/content-table-files.ts";
import * as deliveryTableFiles from "../features/areas/delivery-table-files.ts";
import * as operationTableFiles from "../features/areas/operation-table-files.ts";
import * as projectsTableFiles from "../features/areas/projects-table-files.ts";
import * as recoveryTableFiles from "../features/areas/recovery-table-files.ts";
import * as remoteTableFiles from "../features/areas/remote-table-files.ts";
import * as securityTableFiles from "../features/areas/security-table-files.ts";
import { type AnyTable, tablesIn } from "../meta/table-list.ts";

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
