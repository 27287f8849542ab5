// The overrides, which apply to every mirror and virtual project. Only system administrators see them.

import { Badge, Button, Group, Stack, Text, TextInput } from "@mantine/core";
import type { ApiOverride } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

export function OverridesSection(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "overrides-" });
  const overrides = usePage("GET /overrides", { query: list.query });
  const [typed, setTyped] = useState("");
  const [removing, setRemoving] = useState<string | null>(null);
  const add = useAction((name: string) => send("PUT /overrides", { query: { name } }), {
    success: common("saved"),
    showsError: true,
  });
  const columns: Column<ApiOverride>[] = [
    { title: t("overrideName"), cell: ({ name }) => name },
    {
      title: t("overrideCreator"),
      cell: ({ origin, creator }) =>
        origin === "upgrade" ? <Badge color="yellow">{t("overrideFromUpgrade")}</Badge> : creator,
    },
    {
      title: t("overrideActions"),
      align: "right",
      cell: ({ name, origin }) => (
        <Group gap="xs" justify="flex-end">
          {origin === "upgrade" && (
            <Button size="xs" variant="default" onClick={() => add.mutate(name)}>
              {t("confirmOverride")}
            </Button>
          )}
          <Button size="xs" variant="default" onClick={() => setRemoving(name)}>
            {t("removeOverride")}
          </Button>
        </Group>
      ),
    },
  ];
  return (
    <Section title={t("overrides")} description={t("overridesHint")}>
      <Stack>
        <DataTable
          label={t("overrides")}
          query={overrides}
          list={list}
          columns={columns}
          rowKey={({ name }) => name}
          empty={
            <Text size="sm" p="md">
              {t("overridesEmpty")}
            </Text>
          }
        />
        <form
          aria-label={t("addOverride")}
          onSubmit={(event) => {
            event.preventDefault();
            add.mutate(typed.trim(), { onSuccess: () => setTyped("") });
          }}
        >
          <Group align="flex-end">
            <TextInput
              label={t("overrideName")}
              autoCapitalize="none"
              maxLength={255}
              required
              flex={1}
              value={typed}
              onChange={(event) => setTyped(event.target.value)}
            />
            <Button type="submit" loading={add.isPending}>
              {t("addOverride")}
            </Button>
          </Group>
        </form>
        <ErrorAlert error={add.error} />
      </Stack>
      {removing !== null && (
        <ConfirmDialog
          title={t("removeOverrideTitle")}
          submitLabel={t("removeOverride")}
          success={common("saved")}
          submit={() => send("DELETE /overrides", { query: { name: removing } })}
          onClose={() => setRemoving(null)}
        >
          {t("removeOverrideWarning", { name: removing })}
        </ConfirmDialog>
      )}
    </Section>
  );
}
