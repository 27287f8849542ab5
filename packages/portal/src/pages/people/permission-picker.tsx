// Chooses a robot's permissions in one scope: a preset, or each permission by itself.

import { Button, Checkbox, Group, Paper, Radio, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useJson } from "../../api/queries.ts";
import { Loaded } from "../../components/states.tsx";
import { useText } from "./messages.ts";
import { byResource, usePermissionName } from "./permission-names.ts";
import { type Preset, permissionNames, presetOf, presets } from "./robot-access.ts";

const choices = { project: ["pull", "push", "custom"], system: ["none", "custom"] } as const;

export interface PermissionPickerProps {
  readonly kind: "project" | "system";
  readonly value: readonly string[];
  readonly onChange: (permissions: readonly string[]) => void;
  readonly error?: ReactNode;
}

export function PermissionPicker(props: PermissionPickerProps): ReactNode {
  const { kind, value, onChange, error } = props;
  const t = useText();
  const [choice, setChoice] = useState(presetOf(value));
  const choose = (next: Preset | "custom"): void => {
    setChoice(next);
    if (next !== "custom") onChange(presets[next]);
  };
  return (
    <Stack gap="xs">
      <Radio.Group
        label={t(kind === "system" ? "systemPermissions" : "permissions")}
        value={choice}
        error={error}
        onChange={(next) => choose(next as Preset | "custom")}
      >
        <Group my={6}>
          {choices[kind].map((name) => (
            <Radio key={name} value={name} label={t(name)} />
          ))}
        </Group>
      </Radio.Group>
      {choice === "custom" && <Checkboxes {...props} />}
    </Stack>
  );
}

function Checkboxes({ kind, ...props }: PermissionPickerProps): ReactNode {
  return (
    <Loaded query={useJson("GET /permissions")}>
      {(catalog) => (
        <PermissionCheckboxes {...props} offered={permissionNames(catalog[kind] ?? [])} />
      )}
    </Loaded>
  );
}

export function PermissionCheckboxes({
  offered,
  value,
  onChange,
}: Pick<PermissionPickerProps, "value" | "onChange"> & {
  readonly offered: readonly string[];
}): ReactNode {
  const t = useText();
  const nameOf = usePermissionName();
  const toggle = (permission: string): void =>
    onChange(
      value.includes(permission)
        ? value.filter((other) => other !== permission)
        : [...value, permission],
    );
  return (
    <Paper withBorder>
      <Group px="sm" py={6} gap={4}>
        <Text size="xs" c="dimmed" flex={1}>
          {t("permissionCount", { count: value.length })}
        </Text>
        <Button
          variant="subtle"
          size="compact-xs"
          onClick={() => onChange([...new Set([...value, ...offered])])}
        >
          {t("selectAll")}
        </Button>
        <Button variant="subtle" size="compact-xs" onClick={() => onChange([])}>
          {t("clearAll")}
        </Button>
      </Group>
      <Stack gap="xs" p="sm" mah={292} className="table-footer" style={{ overflowY: "auto" }}>
        {byResource(offered).map(({ resource, actions }) => (
          <Group key={resource} role="group" aria-label={nameOf(resource)} gap={4}>
            <Text size="xs" fw={600} w={135}>
              {nameOf(resource)}
            </Text>
            <Group gap={6} flex="1 1 16rem">
              {actions.map((action) => (
                <Checkbox
                  key={action}
                  size="xs"
                  miw={70}
                  styles={{ label: { paddingInlineStart: 6 } }}
                  label={nameOf(action)}
                  checked={value.includes(`${resource}:${action}`)}
                  onChange={() => toggle(`${resource}:${action}`)}
                />
              ))}
            </Group>
          </Group>
        ))}
      </Stack>
    </Paper>
  );
}
