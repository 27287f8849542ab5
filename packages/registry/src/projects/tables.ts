// The records that go with a project. Their tables may be in this area or in any below it.

import { accessTableFiles } from "../access/index.ts";
import { baseTableFiles, cleanupOf, tablesIn } from "../base/index.ts";
import { contentTableFiles } from "../content/index.ts";
import { deliveryTableFiles } from "../delivery/index.ts";
import { remoteTableFiles } from "../remote/index.ts";
import { securityTableFiles } from "../security/index.ts";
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
