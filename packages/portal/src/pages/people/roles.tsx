// The roles of project members, and the input that chooses one.

import { Radio, Stack } from "@mantine/core";
import { type ApiRole, builtInRoleOf } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useRoles } from "../../api/roles.ts";
import { useProject } from "../../api/session.ts";
import { Loaded } from "../../components/states.tsx";
import { useText } from "./messages.ts";

const messageKeys = {
  admin: "projectAdmin",
  maintainer: "maintainer",
  developer: "developer",
  guest: "guest",
  "limited-guest": "limitedGuest",
} as const;

type RoleText = Pick<ApiRole, "name" | "description">;

/** Returns a function that translates a built-in role. A custom one keeps its own text. */
export function useRoleText(): (role: RoleText & { readonly id: number }) => RoleText {
  const t = useText();
  return (role) => {
    const builtIn = builtInRoleOf(role.id);
    const key = builtIn && messageKeys[builtIn];
    return key ? { name: t(key), description: t(`${key}Hint`) } : role;
  };
}

/** Disables the roles that have more than the signed-in user. A limit may switch off that excess. */
export function RoleInput(props: {
  value: number;
  isLimited: boolean;
  onChange: (id: number) => void;
}): ReactNode {
  const t = useText();
  const textOf = useRoleText();
  const { can } = useProject();
  return (
    <Loaded query={useRoles()}>
      {(roles) => (
        <Radio.Group
          label={t("role")}
          value={String(props.value)}
          onChange={(id) => props.onChange(Number(id))}
        >
          <Stack gap="sm" mt="xs" className="wrap-anywhere">
            {roles.map((role) => (
              <Radio
                key={role.id}
                value={String(role.id)}
                label={textOf(role).name}
                description={textOf(role).description}
                disabled={
                  !props.isLimited &&
                  !role.permissions.every((each) => can(each as `${string}:${string}`))
                }
              />
            ))}
          </Stack>
        </Radio.Group>
      )}
    </Loaded>
  );
}
