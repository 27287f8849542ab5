// Dialogs that change something. Render one only while it is open. If its request fails, it stays
// open with the error and everything that the user typed.

import { Button, Group, Modal, Stack, Text } from "@mantine/core";
import { type Context, createContext, type ReactNode, useEffect, useState } from "react";
import { useAction } from "../api/queries.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { ErrorAlert } from "./states.tsx";

export interface DialogProps {
  readonly title: string;
  readonly size?: "md" | "lg" | "xl";
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** Lets the content of a dialog turn off closing with Esc. */
export const SetIgnoresEscape: Context<(ignores: boolean) => void> = createContext<
  (ignores: boolean) => void
>(() => {});

export function Dialog({ title, size, onClose, children }: DialogProps): ReactNode {
  const t = useCommonText();
  // Mantine returns the focus only if the dialog stays mounted after closing.
  const [opener] = useState(() => document.activeElement as HTMLElement | null);
  useEffect(() => () => opener?.focus(), [opener]);
  const [ignoresEscape, setIgnoresEscape] = useState(false);
  return (
    <Modal.Root
      opened
      size={size}
      onClose={onClose}
      closeOnClickOutside={false}
      closeOnEscape={!ignoresEscape}
    >
      <Modal.Overlay />
      <Modal.Content>
        {/* Without a role, this <header> would be a second banner beside the page's. */}
        <Modal.Header role="none">
          <Modal.Title>{title}</Modal.Title>
          <Modal.CloseButton aria-label={t("close")} />
        </Modal.Header>
        <Modal.Body>
          <SetIgnoresEscape value={setIgnoresEscape}>{children}</SetIgnoresEscape>
        </Modal.Body>
      </Modal.Content>
    </Modal.Root>
  );
}

export interface FormDialogProps<Output> extends DialogProps {
  readonly submitLabel: string;
  readonly isDestructive?: boolean;
  /** Disables the submit button, for example until the consequences have loaded. */
  readonly isDisabled?: boolean;
  /** Marks the invalid fields, and returns false if there are any. */
  readonly validate?: () => boolean;
  readonly submit: () => Promise<Output>;
  /** The notification after a success. */
  readonly success?: string;
  /** Called after a success, instead of `onClose`. */
  readonly onDone?: (output: Output) => void;
}

export function FormDialog<Output>(props: FormDialogProps<Output>): ReactNode {
  const { submitLabel, isDestructive, validate, submit, success, onClose, onDone } = props;
  const t = useCommonText();
  const action = useAction(submit, { success, showsError: true });
  // Closing would not cancel the request, but would lose its result, such as a secret shown once.
  const awaitsResult = action.isPending && onDone !== undefined;
  return (
    <Dialog {...props} onClose={() => awaitsResult || onClose()}>
      <form
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          event.stopPropagation();
          if (validate?.() ?? true) action.mutate(undefined, { onSuccess: onDone ?? onClose });
        }}
      >
        <Stack>
          {props.children}
          <ErrorAlert error={action.error} />
          <Group justify="flex-end" gap="xs">
            <Button variant="default" disabled={awaitsResult} onClick={onClose}>
              {t("cancel")}
            </Button>
            <Button
              type="submit"
              color={isDestructive ? "red.9" : undefined}
              disabled={props.isDisabled}
              loading={action.isPending}
            >
              {submitLabel}
            </Button>
          </Group>
        </Stack>
      </form>
    </Dialog>
  );
}

/** Asks before a destructive action. The children say what will be lost. */
export function ConfirmDialog<Output>(props: FormDialogProps<Output>): ReactNode {
  return (
    <FormDialog isDestructive {...props}>
      <Text size="sm" component="div" className="wrap-anywhere">
        {props.children}
      </Text>
    </FormDialog>
  );
}
