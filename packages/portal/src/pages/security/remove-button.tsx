// The button in a table row that asks, and then deletes the row's object.

import { ActionIcon } from "@mantine/core";
import { Trash2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { usePolicyText } from "./policy-messages.ts";

export interface RemoveButtonProps {
  readonly name: string;
  readonly title: string;
  readonly remove: () => Promise<unknown>;
  /** Says what will be lost. */
  readonly children: ReactNode;
}

export function RemoveButton({ name, title, remove, children }: RemoveButtonProps): ReactNode {
  const t = usePolicyText();
  const common = useCommonText();
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ActionIcon
        variant="subtle"
        color="gray"
        aria-label={t("removeNamed", { name })}
        onClick={() => setOpen(true)}
      >
        <Trash2 size={16} />
      </ActionIcon>
      {isOpen && (
        <ConfirmDialog
          title={title}
          submitLabel={common("remove")}
          submit={remove}
          onClose={() => setOpen(false)}
        >
          {children}
        </ConfirmDialog>
      )}
    </>
  );
}
