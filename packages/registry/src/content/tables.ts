// The records that go with a manifest. Their tables must be in this area, whichever area fills them.

import { cleanupOf, tablesIn } from "../base/index.ts";
import * as contentTableFiles from "./table-files.ts";

export const contentTables = tablesIn(contentTableFiles);

/** A repository is deleted manifest by manifest. */
export const deleteManifestRecords = cleanupOf(contentTables, "manifest");
