// The migrations that end the use of a store by earlier releases.

import { ok } from "@sampan/env";
import {
  featurePrefix,
  newestFormat,
  putItems,
  raiseFormat,
  scanPages,
  snapshotPerRead,
  under,
} from "../../base/index.ts";
import { repairPauseMs, repairRepositories } from "../../content/index.ts";
import { isUsedBy050 } from "../system/last-release.store.ts";
import type { Migration } from "./migration.store.ts";

/** No format is refused by 0.5.0 and opened by 0.6.0. So 0.5.0 is kept out at once only if it ran last. */
export const excludeOldReleases: Migration = {
  name: "format-4",
  run: ({ env, write }) =>
    write(async (writer) => {
      const has050 = await isUsedBy050(writer, env.clock.now());
      await raiseFormat(writer, has050 ? newestFormat : 4);
    }),
};

export const excludePreviousRelease: Migration = {
  name: "format-5",
  run: ({ write }) => write((writer) => raiseFormat(writer, 5)),
};

/** With format 5, any change writes the settings as one record. */
export const mergeConfiguration: Migration = {
  name: "one-configuration",
  run: ({ write }) => write((writer) => putItems(writer, {})),
};

/** Key rotations that waited for 0.4.0, and the state of the list index's watch for 0.3.0. */
export const unusedPrefixes = [
  featurePrefix("keys", 2),
  featurePrefix("lists", 4),
  featurePrefix("lists", 7),
];

export const deleteUnusedRecords: Migration = {
  name: "unused-records",
  async run({ store, writeEach }) {
    for (const prefix of unusedPrefixes) {
      const pages = scanPages(snapshotPerRead(store), under(prefix), {
        limit: 500,
        keysOnly: true,
      });
      const deleted = await writeEach(pages, (writer, { key }) => writer.delete(key));
      if (!deleted.ok) return deleted;
    }
    return ok(null);
  },
};

/** Release 0.3.0 wrote no rows, and no count shows that those of its pulls and accessories are wrong. */
export const repairListIndex: Migration = {
  name: "list-index",
  async run({ env, store, signal }) {
    await repairRepositories(store, null, () => env.clock.sleep(repairPauseMs, signal));
    return ok(null);
  },
};
