// Asks for the reason, and blocks an image.

import { Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import { type ApiBlock, blockReasonCharsMax } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";

export interface BlockDialogProps {
  /** A digest, or `REPOSITORY@DIGEST`. Without it, the dialog asks for the image. */
  readonly image?: string;
  readonly onClose: () => void;
}

export function BlockDialog({ image, onClose }: BlockDialogProps): ReactNode {
  const t = useText();
  const form = useForm({
    initialValues: { image: image ?? "", reason: "" },
    validate: {
      image: (value) => (value.trim() === "" ? t("imageMissing") : null),
      reason: (value) => (value.trim() === "" ? t("reasonMissing") : null),
    },
  });
  const finish = ({ warnings = [] }: ApiBlock): void => {
    notify(t("blocked"), "green");
    for (const warning of warnings) notify(warning, "yellow");
    onClose();
  };
  return (
    <FormDialog
      title={t("blockImage")}
      submitLabel={t("block")}
      isDestructive
      validate={() => !form.validate().hasErrors}
      submit={() =>
        send("POST /system/blocks", { body: { ...form.values, image: form.values.image.trim() } })
      }
      onDone={finish}
      onClose={onClose}
    >
      <Text size="sm">{t("blockHint")}</Text>
      {image === undefined ? (
        <TextInput
          label={t("image")}
          description={t("imageHint")}
          required
          data-autofocus
          {...form.getInputProps("image")}
        />
      ) : (
        <Text size="sm" ff="monospace" className="wrap-anywhere">
          {image}
        </Text>
      )}
      <TextInput
        label={t("reason")}
        description={t("reasonHint")}
        required
        maxLength={blockReasonCharsMax}
        data-autofocus={image === undefined ? undefined : true}
        {...form.getInputProps("reason")}
      />
    </FormDialog>
  );
}
