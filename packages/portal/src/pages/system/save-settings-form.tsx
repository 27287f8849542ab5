// A form of system settings, with one button that saves all changes.

import { Button, Group, Paper, Stack, Text } from "@mantine/core";
import type { ApiConfiguration } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { type ConfigurationEdit, saveConfiguration } from "../../api/configuration.ts";
import { useShown } from "../../api/edits.ts";
import { keyOf, queryClient, useAction } from "../../api/queries.ts";
import { useUnsavedChanges } from "../../components/leave-guard.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./settings-messages.ts";

export interface SaveSettingsFormProps extends Omit<ConfigurationEdit, "shown"> {
  readonly items: ApiConfiguration;
  readonly isValid: boolean;
  /** Called when the edits have been saved or discarded. */
  readonly onReset: () => void;
  readonly children: ReactNode;
}

export function SaveSettingsForm(props: SaveSettingsFormProps): ReactNode {
  const { items, change, related, labelOf, isValid, onReset, children } = props;
  const t = useText();
  const common = useCommonText();
  const changeCount = Object.keys(change).length;
  useUnsavedChanges(changeCount > 0);
  const shown = useShown(items, changeCount > 0);
  const save = useAction(
    async () => {
      await saveConfiguration({ shown, change, related, labelOf });
      // The edits stay until the saved values have been read back.
      await queryClient.invalidateQueries({ queryKey: [keyOf("GET /configurations")] });
      onReset();
    },
    { success: common("saved"), showsError: true },
  );

  return (
    <form
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        if (isValid && changeCount > 0) save.mutate();
      }}
    >
      <Stack>
        {children}
        <Paper
          withBorder
          p="sm"
          pos={changeCount > 0 ? "sticky" : undefined}
          bottom="calc(var(--app-shell-footer-offset) + 12px)"
          shadow={changeCount > 0 ? "md" : undefined}
          style={{ zIndex: 10 }}
        >
          <Stack gap="xs">
            <ErrorAlert error={changeCount > 0 ? save.error : null} />
            <Group gap="xs">
              <Button
                type="submit"
                disabled={changeCount === 0 || !isValid}
                loading={save.isPending}
              >
                {common("save")}
              </Button>
              <Button variant="default" disabled={changeCount === 0} onClick={onReset}>
                {t("discard")}
              </Button>
              <Text size="sm" c="dimmed" role="status" pl={4}>
                {changeCount === 0
                  ? t("noChanges")
                  : isValid
                    ? t("changes", { count: changeCount })
                    : t("fixErrors")}
              </Text>
            </Group>
          </Stack>
        </Paper>
      </Stack>
    </form>
  );
}
