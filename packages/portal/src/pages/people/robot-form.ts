// The values of the robot form, their validation, and the request that they make.

import { type UseFormReturnType, useForm } from "@mantine/form";
import { randomId } from "@mantine/hooks";
import type { ApiRobot, ApiRobotRequest } from "@sampan/registry/schema";
import { use } from "react";
import { ProjectContext } from "../../api/session.ts";
import { useText } from "./messages.ts";
import { accessOf, apiPermissionsOf, durationFor, type Grant, presets } from "./robot-access.ts";

export interface RobotValues {
  name: string;
  description: string;
  /** `unset` is the registry's default for a new robot, and no change for an existing one. */
  expiry: "unset" | "days" | "never";
  days: number | string;
  system: readonly string[];
  grants: (Grant & { readonly key: string })[];
}

export type RobotForm = UseFormReturnType<RobotValues>;

const daysMax = 36_500;

export function newGrant(
  projects: readonly string[],
  repositories: readonly string[] = [],
): RobotValues["grants"][number] {
  return { key: randomId(), projects, permissions: presets.pull, repositories };
}

export function useRobotForm(robot: ApiRobot | null, project: string | null): RobotForm {
  const t = useText();
  const ownLimit = use(ProjectContext)?.limitOf("robot:create");
  const access = accessOf(robot?.permissions ?? []);
  return useForm<RobotValues>({
    initialValues: {
      name: "",
      description: robot?.description ?? "",
      expiry: robot?.expires_at === -1 ? "never" : "unset",
      days: 90,
      system: access.system,
      grants: robot
        ? access.grants.map((grant) => ({ ...grant, key: randomId() }))
        : [newGrant(project === null ? [] : [project], ownLimit)],
    },
    validate: ({ name, expiry, days, system, grants }) => {
      const errors: Record<string, string> = {};
      if (!robot && !/^[a-z0-9]+(?:[._-][a-z0-9]+)*$/.test(name.trim()))
        errors["name"] = t("robotNameInvalid");
      if (expiry === "days" && !(Number(days) >= 1 && Number(days) <= daysMax))
        errors["days"] = t("daysInvalid");
      if (system.length === 0 && grants.length === 0) errors["system"] = t("permissionsMissing");
      for (const [index, { projects, permissions }] of grants.entries()) {
        if (projects.length === 0) errors[`grants.${index}.projects`] = t("projectsMissing");
        if (permissions.length === 0)
          errors[`grants.${index}.permissions`] = t("permissionsMissing");
      }
      return errors;
    },
  });
}

export function robotRequest(
  values: RobotValues,
  robot: ApiRobot | null,
  project: string | null,
): ApiRobotRequest {
  const ageMs = robot?.creation_time ? Date.now() - Date.parse(robot.creation_time) : 0;
  const durations = { unset: undefined, never: -1, days: durationFor(Number(values.days), ageMs) };
  return {
    name: robot?.name ?? values.name.trim(),
    level: project === null ? "system" : "project",
    description: values.description.trim(),
    disable: robot?.disable ?? false,
    duration: durations[values.expiry],
    permissions: apiPermissionsOf(values),
  };
}
