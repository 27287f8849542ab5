// Asks before deleting an artifact, and lists what is deleted with it.

import { Button, Group, List, Stack, Text } from "@mantine/core";
import type { ApiTag } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { flushSync } from "react-dom";
import { queryClient, usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { Dialog } from "../../components/dialogs.tsx";
import { Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { DeletionDialog } from "../undo/deletion-dialog.tsx";
import { restoreEntry } from "../undo/outcomes.tsx";
import { TagBadges } from "./artifact-badges.tsx";
import { shortDigest } from "./artifact-facts.ts";
import { type ArtifactDialogProps, artifactTarget } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

const tagsShownMax = 20;

export interface DeleteDialogProps extends ArtifactDialogProps {
  readonly onDeleted?: (() => void) | undefined;
}

export function DeleteDialog(props: DeleteDialogProps): ReactNode {
  const { repository, artifact, onClose, onDeleted } = props;
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const target = artifactTarget(repository, artifact.digest);
  const [isDeleted, setDeleted] = useState(false);
  // A row of the tag list does not know the artifact's other tags.
  const tags = usePage<ApiTag>(`${target}/tags`, {
    query: { page_size: 0, with_immutable_status: true },
    enabled: !isDeleted,
  });
  const forget = (): void => {
    flushSync(() => setDeleted(true));
    onDeleted?.();
    // Reloading these would fail with 404.
    queryClient.removeQueries({ predicate: ({ queryKey }) => `${queryKey[0]}`.startsWith(target) });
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
      target={target}
      success={t("artifactDeleted")}
      isDisabled={tags.isPending}
      undo={() => restoreEntry(project.name, { repository, reference: artifact.digest })}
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
