// Asks before deleting artifacts, and lists what is deleted with them.

import { Button, Group, List, Stack, Text } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiArtifact, ApiHeldBlob, ApiTag } from "@sampan/registry/schema";
import { useQueries } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { flushSync } from "react-dom";
import { ApiError, send } from "../../api/client.ts";
import { describeError, keyOf, queryClient, usePage } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { Dialog } from "../../components/dialogs.tsx";
import { batchOf } from "../../components/selection.ts";
import { Loaded } from "../../components/states.tsx";
import { ShortDigest } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { DeletionDialog } from "../undo/deletion-dialog.tsx";
import { restoreEntry, type Undo } from "../undo/outcomes.tsx";
import { TagBadges } from "./artifact-badges.tsx";
import { shortDigest } from "./artifact-facts.ts";
import type { ArtifactDialogProps } from "./artifact-queries.ts";
import type { BatchDialogProps } from "./batches.ts";
import { useText } from "./messages.ts";

const tagsShownMax = 20;
const allTags = { page_size: 0, with_immutable_status: true };

const namesOf = (tags: readonly ApiTag[] | null | undefined) => ({
  tags: tags?.map(({ name }) => name) ?? [],
});

/** `tagsOf` returns the tags that the dialog shows for an artifact. */
function useDeletion(
  repository: string,
  tagsOf: (digest: string) => readonly ApiTag[] | undefined,
) {
  const t = useText();
  const { project } = useProject();
  return {
    remove({ digest }: ApiArtifact, query: { readonly permanent?: true }) {
      const params = artifactParams(repository, digest);
      const remove = (headers?: Condition) =>
        send(`DELETE ${artifactRoute}`, { params, query, headers });
      const shown = tagsOf(digest);
      // The tags could not be listed, so the dialog has promised nothing about them.
      if (shown === undefined) return remove();
      const seen = { params, query: allTags, shown: namesOf(shown), part: namesOf };
      return ifUnchanged(`GET ${artifactRoute}/tags`, seen, remove);
    },
    findInUse: ({ digest }: ApiArtifact) => [
      send(`GET ${artifactRoute}/in-use`, { params: artifactParams(repository, digest) }),
    ],
    includes: ({ digest }: ApiArtifact, blob: ApiHeldBlob) =>
      blob.repository === repository && blob.manifest === digest,
    success: (count: number) => t("artifactDeleted", { count }),
    undoOf:
      ({ digest }: ApiArtifact): Undo =>
      (report) =>
        restoreEntry(project.name, { repository, reference: digest }, report),
  };
}

export interface DeleteDialogProps extends ArtifactDialogProps {
  readonly onDeleted?: (() => void) | undefined;
}

export function DeleteDialog(props: DeleteDialogProps): ReactNode {
  const { repository, artifact, onClose, onDeleted } = props;
  const t = useText();
  const common = useCommonText();
  const params = artifactParams(repository, artifact.digest);
  const [isDeleted, setDeleted] = useState(false);
  // A row of the tag list does not know the artifact's other tags.
  const tags = usePage(`GET ${artifactRoute}/tags`, {
    params,
    query: allTags,
    enabled: !isDeleted,
  });
  const deletion = useDeletion(repository, () => tags.data?.rows);
  const forget = (): void => {
    flushSync(() => setDeleted(true));
    onDeleted?.();
    const key = keyOf(`GET ${artifactRoute}`, params);
    // Reloading these would fail with 404.
    queryClient.removeQueries({ predicate: ({ queryKey }) => `${queryKey[0]}`.startsWith(key) });
  };

  const immutable = tags.data?.rows.filter((tag) => tag.immutable) ?? [];
  if (immutable.length > 0) {
    return (
      <Dialog title={t("deleteArtifact")} onClose={onClose}>
        <Stack>
          <Text size="sm">{t("deleteImmutable")}</Text>
          <TagBadges tags={immutable} max={tagsShownMax} />
          <Group justify="flex-end">
            <Button variant="default" onClick={onClose}>
              {common("close")}
            </Button>
          </Group>
        </Stack>
      </Dialog>
    );
  }
  const children = artifact.references?.length ?? 0;
  const accessories = artifact.accessories ?? [];
  const signatures = accessories.filter(({ type }) => type.startsWith("signature.")).length;
  const others = accessories.length - signatures;
  return (
    <DeletionDialog
      title={t("deleteArtifact")}
      {...deletion}
      batch={batchOf(artifact)}
      isDisabled={tags.isPending}
      onDeleted={forget}
      onClose={onClose}
    >
      {t("deleteWarning", { name: `${repository}@${shortDigest(artifact.digest)}` })}
      <Loaded query={tags}>
        {({ rows, total }) =>
          total + children + accessories.length > 0 && (
            <>
              <Text inherit mt="sm" mb={6}>
                {t("deletedWithIt")}
              </Text>
              <List size="sm" spacing={6}>
                {total > 0 && (
                  <List.Item>
                    <Group gap={6}>
                      {t("deletedTags", { count: total })}
                      <TagBadges tags={rows} max={tagsShownMax} />
                    </Group>
                  </List.Item>
                )}
                {children > 0 && <List.Item>{t("deletedChildren", { count: children })}</List.Item>}
                {signatures > 0 && (
                  <List.Item>{t("deletedSignatures", { count: signatures })}</List.Item>
                )}
                {others > 0 && <List.Item>{t("deletedAccessories", { count: others })}</List.Item>}
              </List>
            </>
          )
        }
      </Loaded>
    </DeletionDialog>
  );
}

export function DeleteManyDialog({ repository, batch, onClose }: BatchDialogProps): ReactNode {
  const t = useText();
  // The artifacts may have tags that are not selected, or not on this page.
  const tags = useQueries({
    queries: batch.rows
      .map(({ digest }) => artifactParams(repository, digest))
      .map((params) => ({
        queryKey: [keyOf(`GET ${artifactRoute}`, params), "tags"],
        queryFn: async () =>
          (await send(`GET ${artifactRoute}/tags`, { params, query: allTags })) ?? [],
        gcTime: 0,
      })),
  });
  const deletion = useDeletion(
    repository,
    (digest) => tags[batch.rows.findIndex((row) => row.digest === digest)]?.data,
  );
  return (
    <DeletionDialog
      {...deletion}
      title={t("deleteArtifacts", { count: batch.rows.length })}
      batch={batch}
      // A child cannot be deleted before its index.
      rank={({ references }) => (references?.length ? 0 : 1)}
      isDisabled={
        !tags.every(
          ({ isSuccess, error }) =>
            isSuccess || (error instanceof ApiError && error.status === 404),
        )
      }
      onDeleted={() => flushSync(onClose)}
      onClose={onClose}
    >
      {t("deleteManyWarning")}
      {batch.rows.map(({ digest }, index) => (
        <Group key={digest} gap={6} mt={6}>
          <ShortDigest digest={digest} />
          <TagBadges tags={tags[index]?.data ?? []} max={tagsShownMax} />
          <Text size="xs" c="red">
            {tags[index]?.error && describeError(tags[index].error)}
            {tags[index]?.data?.some((tag) => tag.immutable) && t("keptImmutable")}
          </Text>
        </Group>
      ))}
    </DeletionDialog>
  );
}
