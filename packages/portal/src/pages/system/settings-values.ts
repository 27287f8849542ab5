// The values of the settings form, their checks, and the request that saves what has changed.

import type { ApiConfiguration, ApiConfigurationChange } from "@sampan/registry/schema";
import { type BannerMessage, formatBanner, parseBanner } from "./banner-message.ts";

/** The items of /configurations that have an effect. A number input that is empty holds "". */
export interface Settings {
  readonly self_registration: boolean;
  readonly session_timeout: number | string;
  readonly token_expiration: number | string;
  readonly second_factor_required: string;
  readonly project_creation_restriction: string;
  readonly public_project_restriction: string;
  readonly anonymous_access: boolean;
  readonly storage_per_project: number;
  readonly host_aliases: string;
  readonly robot_token_duration: number | string;
  readonly robot_name_prefix: string;
  readonly read_only: boolean;
  readonly banner_message: BannerMessage;
}

export const durations = ["session_timeout", "token_expiration", "robot_token_duration"] as const;

export function settingsOf(items: ApiConfiguration): Settings {
  const value = (name: keyof Settings): unknown => items[name]?.value;
  return {
    self_registration: value("self_registration") === true,
    session_timeout: Number(value("session_timeout")),
    token_expiration: Number(value("token_expiration")),
    second_factor_required: String(value("second_factor_required") ?? "none"),
    project_creation_restriction: String(value("project_creation_restriction")),
    public_project_restriction: String(value("public_project_restriction")),
    anonymous_access: value("anonymous_access") !== false,
    storage_per_project: Number(value("storage_per_project")),
    host_aliases: String(value("host_aliases") ?? ""),
    robot_token_duration: Number(value("robot_token_duration")),
    robot_name_prefix: String(value("robot_name_prefix")),
    read_only: value("read_only") === true,
    banner_message: parseBanner(String(value("banner_message") ?? "")),
  };
}

/** Leaves out everything else, so that saving does not undo another administrator's change. */
export function changeOf(saved: Settings, edits: Partial<Settings>): ApiConfigurationChange {
  const stored = (settings: Settings): Record<string, unknown> => ({
    ...settings,
    ...Object.fromEntries(durations.map((name) => [name, Number(settings[name])])),
    robot_name_prefix: settings.robot_name_prefix.trim(),
    banner_message: formatBanner(settings.banner_message),
  });
  const before = stored(saved);
  const after = Object.entries(stored({ ...saved, ...edits }));
  return Object.fromEntries(after.filter(([name, value]) => value !== before[name]));
}

/** Returns the names of the settings whose values are invalid. */
export function invalidSettings(settings: Settings): (keyof Settings)[] {
  const names: (keyof Settings)[] = durations.filter((name) => !(Number(settings[name]) >= 1));
  if (!/^[^\s:/,"~#%+\p{C}]{1,32}$/u.test(settings.robot_name_prefix.trim()))
    names.push("robot_name_prefix");
  const { fromDate, toDate } = settings.banner_message;
  if (Date.parse(toDate) < Date.parse(fromDate)) names.push("banner_message");
  return names;
}
