// The records that features delete together with a manifest or a project. Each function runs in the
// deleting transaction, so it must write only a few keys. A repository is deleted manifest by
// manifest and needs no list of its own.

import type { Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { removeImmutableRules } from "../features/immutability/immutable-tags.store.ts";
import { removeImportOf } from "../features/imported-content/import-keys.store.ts";
import { removeLabelsOf } from "../features/labels/artifact-labels.store.ts";
import { removeConversionOf } from "../features/lazy-pull/conversions.store.ts";
import { removeQuota } from "../features/quotas/quotas.store.ts";
import { removeProjectScanner } from "../features/scanners/registrations.store.ts";
import { removeScanOf } from "../features/scanning/records/scan-records.store.ts";
import { removeProjectSigners } from "../features/signing/signers.store.ts";
import { removeVerdictOf } from "../features/signing/verdicts.store.ts";
import { removeHorizon } from "../features/tag-history/horizon.store.ts";
import { removeRestoredOf } from "../features/trash/restore/restored.store.ts";
import { removeVexDocuments } from "../features/vulnerability-policy/vex.store.ts";
import { removeProjectWebhooks } from "../features/webhooks/policies.store.ts";
import { untieCopy } from "./manifests/lazy-copies.ts";
import type { ManifestOf } from "./manifests/manifest-records.ts";
import { deleteRecordsOf } from "./tables.ts";

export type ManifestCleanup = (transaction: Transaction, manifest: ManifestOf) => Promise<void>;

export type ProjectCleanup = (
  transaction: Transaction,
  project: { readonly id: number; readonly name: ProjectName },
) => Promise<void> | void;

export const manifestCleanups: readonly ManifestCleanup[] = [
  (transaction, owner) => deleteRecordsOf(transaction, "manifest", owner),
  // Labels
  removeLabelsOf,
  // Scan records
  removeScanOf,
  // Signature verdicts
  removeVerdictOf,
  // Import records
  removeImportOf,
  // The time of a restore
  removeRestoredOf,
  // The request to convert it, and the tie of a copy to its original
  removeConversionOf,
  untieCopy,
];

export const projectCleanups: readonly ProjectCleanup[] = [
  (transaction, owner) => deleteRecordsOf(transaction, "project", owner),
  // Quota
  (transaction, { name }) => removeQuota(transaction, name),
  // The choice of a scanner
  (transaction, { name }) => removeProjectScanner(transaction, name),
  // Immutable tag rules
  (transaction, { name }) => removeImmutableRules(transaction, name),
  // Webhook policies
  removeProjectWebhooks,
];

/** These run once the project can no longer be restored, so their records must be keyed by its ID. */
export const deferredProjectCleanups: readonly ProjectCleanup[] = [
  (transaction, owner) => deleteRecordsOf(transaction, "purgedProject", owner),
  // VEX documents
  removeVexDocuments,
  // Trusted signers
  removeProjectSigners,
  // Since when the tag history is complete
  removeHorizon,
];
