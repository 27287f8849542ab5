// Shows in a dialog the running images that its deletion would take.

import { Alert, List } from "@mantine/core";
import type { ApiInUse } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId } from "react";
import { ApiError } from "../../api/client.ts";
import { describeError } from "../../api/queries.ts";
import { ConfirmDialog, type FormDialogProps } from "../../components/dialogs.tsx";
import { shortDigest } from "../artifact/artifact-facts.ts";
import { useText } from "./messages.ts";

export interface InUseDialogProps<Output> extends FormDialogProps<Output> {
  readonly findInUse: () => readonly Promise<ApiInUse | null>[];
  /** `findInUse` is called again when this changes. */
  readonly scope?: string;
}

const imagesShownMax = 20;

/** A user may have the permission to delete but not to read, and a row may be gone already. */
function unlessHidden(error: unknown): null {
  if (error instanceof ApiError && [403, 404].includes(error.status)) return null;
  throw error;
}

/** A `ConfirmDialog` that can be submitted only after it has shown what runs. */
export function InUseDialog<Output>(props: InUseDialogProps<Output>): ReactNode {
  const { findInUse, scope, children, ...dialog } = props;
  const t = useText();
  const { data, error, isPending } = useQuery({
    queryKey: ["in use", useId(), scope],
    queryFn: () => Promise.all(findInUse().map((asked) => asked.catch(unlessHidden))),
    // Reloading it after the deletion would fail with 404.
    staleTime: "static",
    gcTime: 0,
  });
  const answers = data?.filter((each) => each !== null) ?? [];
  const all = answers.flatMap(({ images }) => images);
  const unique = new Map(all.map((image) => [`${image.repository}@${image.digest}`, image]));
  const total = answers.reduce((sum, each) => sum + each.total, unique.size - all.length);
  return (
    <ConfirmDialog {...dialog} isDisabled={dialog.isDisabled || isPending}>
      {total > 0 && (
        <Alert color="red" mb="sm" title={t("inUse", { count: total })}>
          {t("inUseHint")}
          <List size="sm" mt={6}>
            {[...unique].slice(0, imagesShownMax).map(([key, image]) => (
              <List.Item key={key}>
                {t("inUseOn", {
                  name: `${image.repository}@${shortDigest(image.digest)}`,
                  count: image.nodes,
                })}
                {image.node_names && `: ${image.node_names.join(", ")}`}
                {image.node_names && image.node_names.length < image.nodes && ", …"}
              </List.Item>
            ))}
          </List>
        </Alert>
      )}
      {error && (
        <Alert color="orange" mb="sm" title={t("inUseUnknown")}>
          {describeError(error)}
        </Alert>
      )}
      {children}
    </ConfirmDialog>
  );
}
