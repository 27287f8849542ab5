// The records that go with a project. Their tables may be in this area or in any below it.

import * as accessTableFiles from "../access/table-files.ts";
import { cleanupOf, tablesIn } from "../base/meta/table-list.ts";
import * as baseTableFiles from "../base/table-files.ts";
import * as contentTableFiles from "../content/table-files.ts";
import * as deliveryTableFiles from "../delivery/table-files.ts";
import * as remoteTableFiles from "../remote/table-files.ts";
import * as securityTableFiles from "../security/table-files.ts";
import * as projectsTableFiles from "./table-files.ts";

export const projectTables = tablesIn(
  baseTableFiles,
  accessTableFiles,
  contentTableFiles,
  securityTableFiles,
  remoteTableFiles,
  deliveryTableFiles,
  projectsTableFiles,
);

export const deleteProjectRecords = cleanupOf(projectTables, "project");

/** For a project that can no longer be restored. */
export const purgeProjectRecords = cleanupOf(projectTables, "purgedProject");
