// The menu of an artifact or tag, and the dialogs that it opens. The page renders the dialog, so it
// stays open while the rows reload.

import { Menu } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiArtifact, ApiTag } from "@sampan/registry/schema";
import {
  Bookmark,
  CopyPlus,
  Flame,
  History,
  ScanSearch,
  ShieldBan,
  Tag,
  Trash2,
  X,
} from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { batchOf } from "../../components/selection.ts";
import { RowMenu } from "../../components/toolbar.tsx";
import { tagHistoryLink } from "../../links.ts";
import { BlockDialog } from "../blocks/block-dialog.tsx";
import { useText as useBlockText } from "../blocks/messages.ts";
import { useText as useSwarmText } from "../cluster/action-messages.ts";
import { PreheatDialog } from "../cluster/preheat-dialog.tsx";
import { isScannable, shortDigest } from "./artifact-facts.ts";
import { type ArtifactProps, isBeingScanned } from "./artifact-queries.ts";
import { CopyDialog } from "./copy-dialog.tsx";
import { DeleteDialog } from "./delete-dialog.tsx";
import { LabelsDialog } from "./labels-dialog.tsx";
import { useText } from "./messages.ts";
import { AddTagDialog, RemoveTagDialog } from "./tag-dialogs.tsx";

export type OpenAction = { readonly artifact: ApiArtifact } & (
  | { readonly type: "addTag" | "labels" | "block" | "delete" }
  | { readonly type: "removeTag"; readonly tag: string }
  | { readonly type: "copy" | "preheat"; readonly tag: string | undefined }
);

export interface AllowedActions {
  readonly addTag: boolean;
  readonly removeTag: boolean;
  readonly labels: boolean;
  readonly copy: boolean;
  readonly scan: boolean;
  readonly delete: boolean;
  readonly block: boolean;
  readonly preheat: boolean;
}

export function useAllowedActions(artifact?: ApiArtifact): AllowedActions {
  const { user, isAdmin } = useSession();
  const { project, can } = useProject();
  return {
    addTag: can("tag:create") && !project.registry_id,
    removeTag: can("tag:delete"),
    labels: can("artifact-label:create") || can("artifact-label:delete"),
    copy: user !== null || isAdmin,
    scan: can("scan:create") && (artifact === undefined || isScannable(artifact)),
    delete: can("artifact:delete"),
    block: isAdmin,
    preheat: isAdmin,
  };
}

export interface ArtifactMenuProps extends ArtifactProps {
  readonly tag?: ApiTag | undefined;
  readonly onOpen: (action: OpenAction) => void;
}

export function ArtifactMenu({ repository, artifact, tag, onOpen }: ArtifactMenuProps): ReactNode {
  const t = useText();
  const swarmText = useSwarmText();
  const blockText = useBlockText();
  const allowed = useAllowedActions(artifact);
  const params = artifactParams(repository, artifact.digest);
  const scan = useAction(() => send(`POST ${artifactRoute}/scan`, { params }), {
    success: t("scanStarted", { count: 1 }),
  });
  if (!tag && !Object.values(allowed).includes(true)) return null;
  return (
    <RowMenu name={tag?.name ?? shortDigest(artifact.digest)}>
      {tag && (
        <Menu.Item
          component={Link}
          to={tagHistoryLink(repository, tag.name)}
          leftSection={<History size={15} />}
        >
          {t("tagHistory")}
        </Menu.Item>
      )}
      {allowed.addTag && (
        <Menu.Item
          leftSection={<Tag size={15} />}
          onClick={() => onOpen({ type: "addTag", artifact })}
        >
          {t("addTag")}
        </Menu.Item>
      )}
      {allowed.labels && (
        <Menu.Item
          leftSection={<Bookmark size={15} />}
          onClick={() => onOpen({ type: "labels", artifact })}
        >
          {t("editLabels")}
        </Menu.Item>
      )}
      {allowed.copy && (
        <Menu.Item
          leftSection={<CopyPlus size={15} />}
          onClick={() => onOpen({ type: "copy", artifact, tag: tag?.name })}
        >
          {t("copyTo")}
        </Menu.Item>
      )}
      {allowed.scan && (
        <Menu.Item
          leftSection={<ScanSearch size={15} />}
          disabled={isBeingScanned(artifact)}
          onClick={() => scan.mutate()}
        >
          {t("scan")}
        </Menu.Item>
      )}
      {allowed.preheat && (
        <Menu.Item
          leftSection={<Flame size={15} />}
          onClick={() => onOpen({ type: "preheat", artifact, tag: tag?.name })}
        >
          {swarmText("preheat")}
        </Menu.Item>
      )}
      {allowed.delete && <Menu.Divider />}
      {allowed.block && (
        <Menu.Item
          color="red"
          leftSection={<ShieldBan size={15} />}
          onClick={() => onOpen({ type: "block", artifact })}
        >
          {blockText("blockImage")}
        </Menu.Item>
      )}
      {allowed.removeTag && tag && (
        <Menu.Item
          color="red"
          leftSection={<X size={15} />}
          disabled={tag.immutable}
          onClick={() => onOpen({ type: "removeTag", artifact, tag: tag.name })}
        >
          {t(tag.immutable ? "immutable" : "removeTag")}
        </Menu.Item>
      )}
      {allowed.delete && (
        <Menu.Item
          color="red"
          leftSection={<Trash2 size={15} />}
          onClick={() => onOpen({ type: "delete", artifact })}
        >
          {t("deleteArtifact")}
        </Menu.Item>
      )}
    </RowMenu>
  );
}

export interface ActionDialogProps {
  readonly repository: string;
  readonly action: OpenAction | null;
  readonly onClose: () => void;
  /** Runs after a deletion, before the page's data is reloaded. */
  readonly onDeleted?: () => void;
}

export function ActionDialog(props: ActionDialogProps): ReactNode {
  const { repository, action, onClose, onDeleted } = props;
  if (action === null) return null;
  const shared = { repository, artifact: action.artifact, onClose };
  switch (action.type) {
    case "addTag":
      return <AddTagDialog {...shared} />;
    case "removeTag":
      return (
        <RemoveTagDialog
          {...shared}
          batch={batchOf({ name: action.tag, artifact: action.artifact })}
        />
      );
    case "labels":
      return <LabelsDialog {...shared} batch={batchOf(action.artifact)} />;
    case "copy": {
      const { artifact, tag: name } = action;
      return (
        <CopyDialog
          {...shared}
          batch={batchOf(name === undefined ? artifact : { name, artifact })}
        />
      );
    }
    case "preheat": {
      // A preheat by tag gives the roll-out that tag.
      const named =
        action.tag === undefined ? { digest: action.artifact.digest } : { tag: action.tag };
      return <PreheatDialog image={{ repository, ...named }} onClose={onClose} />;
    }
    case "block":
      return <BlockDialog image={`${repository}@${action.artifact.digest}`} onClose={onClose} />;
    case "delete":
      return <DeleteDialog {...shared} onDeleted={onDeleted} />;
  }
}
