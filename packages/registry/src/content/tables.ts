// The records that go with a manifest. Their tables must be in this area, whichever area fills them.

import * as contentTableFiles from "../features/areas/content-table-files.ts";
import { cleanupOf, tablesIn } from "../meta/table-list.ts";

export const contentTables = tablesIn(contentTableFiles);

/** A repository is deleted manifest by manifest. */
export const deleteManifestRecords = cleanupOf(contentTables, "manifest");
