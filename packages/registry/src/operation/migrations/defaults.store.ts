// Gives an upgraded installation the defaults of a new one.

import {
  defaultStarts,
  keptProjects,
  type Project,
  projectRecords,
  withLenientSettings,
} from "../../base/index.ts";
import { signerLists } from "../../security/index.ts";
import type { Migration } from "./migration.store.ts";
import { groupAgeDefault, pullDefault } from "./retired-tables.store.ts";

/** Where a setting's default was `forever`, its period starts at the upgrade. */
export const startDefaultPeriods: Migration = {
  name: "default-periods",
  run: ({ env, write }) =>
    write(async (transaction) => {
      for (const [name, former] of [
        ["audit_pull_retention", pullDefault],
        ["oidc_groups_max_age", groupAgeDefault],
      ] as const) {
        const records = await transaction.getMany([former.key(null), defaultStarts.key(name)]);
        if (records.every((record) => record === null))
          defaultStarts.put(transaction, name, { ms: env.clock.now() });
      }
    }),
};

/** The vulnerability policies of release 0.2.0 get their meaning as settings, also in the recycle bin. */
export const writeOutPolicies: Migration = {
  name: "explicit-policies",
  async run({ rewrite }) {
    const live = await rewrite(projectRecords, withExplicitPolicy);
    if (!live.ok) return live;
    return rewrite(keptProjects, (kept) => {
      const project = withExplicitPolicy(kept.project);
      return project && { ...kept, project };
    });
  },
};

function withExplicitPolicy<Stored extends Project>(project: Stored): Stored | null {
  const metadata = withLenientSettings(project.metadata);
  return metadata === project.metadata ? null : { ...project, metadata };
}

/** Up to release 0.4.0, a list that lost its last signer accepted any signature. Its format is unknown. */
export const closeEmptiedSignerLists: Migration = {
  name: "emptied-signer-lists",
  run: ({ rewrite }) =>
    rewrite(signerLists, ({ signers, withdrawn }) =>
      signers.length === 0 && withdrawn === undefined
        ? { signers, withdrawn: ["cosign", "notation"] as const }
        : null,
    ),
};
