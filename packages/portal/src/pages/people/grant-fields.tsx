// The fields for one grant of a system robot: some projects, and its permissions in them.

import { Button, MultiSelect, Paper, Stack } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { useText } from "./messages.ts";
import { PermissionPicker } from "./permission-picker.tsx";
import { RepositoryLimitField } from "./repository-limit-field.tsx";
import { allProjects, type Grant } from "./robot-access.ts";

export interface GrantFieldsProps {
  readonly grant: Grant;
  readonly projectsError: ReactNode;
  readonly permissionsError: ReactNode;
  readonly onChange: (field: keyof Grant, value: readonly string[]) => void;
  readonly onRemove: () => void;
}

export function GrantFields(props: GrantFieldsProps): ReactNode {
  const { grant, projectsError, permissionsError, onChange, onRemove } = props;
  const t = useText();
  const [typed, setTyped] = useState("");
  const [name] = useDebouncedValue(typed.trim().toLowerCase(), 200);
  const found = usePage("GET /projects", { query: { name, page_size: 20 } });
  const names = new Set([
    allProjects,
    ...(found.data?.rows.map((row) => row.name) ?? []),
    ...grant.projects,
  ]);
  return (
    <Paper withBorder p="sm">
      <Stack gap="sm">
        <MultiSelect
          label={t("projects")}
          placeholder={t("searchProjects")}
          nothingFoundMessage={found.isFetching ? undefined : t("noProjectFound")}
          searchable
          hidePickedOptions
          maxLength={255}
          data={[...names].map((value) => ({
            value,
            label: value === allProjects ? t("allProjectsHint") : value,
          }))}
          value={[...grant.projects]}
          error={projectsError ?? found.error?.message}
          onSearchChange={setTyped}
          onChange={(projects) => onChange("projects", projects)}
        />
        <RepositoryLimitField
          value={grant.repositories}
          onChange={(patterns) => onChange("repositories", patterns)}
        />
        <PermissionPicker
          kind="project"
          value={grant.permissions}
          error={permissionsError}
          onChange={(permissions) => onChange("permissions", permissions)}
        />
        <Button variant="subtle" color="gray" size="compact-xs" ml="auto" onClick={onRemove}>
          {t("removeGrant")}
        </Button>
      </Stack>
    </Paper>
  );
}
