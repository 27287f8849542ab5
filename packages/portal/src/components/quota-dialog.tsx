// Edits a storage limit: a project's, or the default.

import { Alert } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useShown } from "../api/edits.ts";
import { saveFields } from "../api/records.ts";
import { defineMessages } from "../i18n/messages.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { FormDialog } from "./dialogs.tsx";
import { isStorageLimit, SizeInput } from "./size-input.tsx";
import { useFormats } from "./values.tsx";

const { useText } = defineMessages(
  "quota-dialog",
  {
    storageLimit: "Storage limit",
    projectHint: "The project uses {{used}}. Leave it empty for no limit.",
    belowUsage:
      "This is less than the project uses. Nothing is deleted, but new content will be refused.",
  },
  {
    storageLimit: "存储上限",
    projectHint: "该项目已使用 {{used}}。留空表示不限。",
    belowUsage: "该值小于项目的已用空间。现有内容不会被删除，但无法推送新内容。",
  },
);

export interface QuotaDialogProps {
  readonly title: string;
  readonly description: string;
  /** Bytes, or -1 for no limit. */
  readonly limit: number;
  readonly used: number;
  readonly save: (limit: number) => Promise<unknown>;
  readonly onClose: () => void;
}

export function QuotaDialog(props: QuotaDialogProps): ReactNode {
  const { title, description, used, save, onClose } = props;
  const t = useText();
  const common = useCommonText();
  const [limit, setLimit] = useState(props.limit);
  return (
    <FormDialog
      title={title}
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => isStorageLimit(limit)}
      submit={() => save(limit)}
      onClose={onClose}
    >
      <SizeInput
        label={t("storageLimit")}
        description={description}
        value={limit}
        onChange={setLimit}
      />
      {limit > 0 && limit < used && <Alert color="yellow">{t("belowUsage")}</Alert>}
    </FormDialog>
  );
}

/** A quota has the id of its project. */
export function ProjectQuotaDialog({
  id,
  ...props
}: { readonly id: number } & Omit<QuotaDialogProps, "description" | "save">): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const shown = useShown({ hard: { storage: props.limit } });
  return (
    <QuotaDialog
      {...props}
      description={t("projectHint", { used: bytes(props.used) })}
      save={(storage) =>
        saveFields("PUT /quotas/:id", { params: { id }, shown, body: { hard: { storage } } })
      }
    />
  );
}
