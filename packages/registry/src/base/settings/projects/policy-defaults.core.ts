// The settings that a vulnerability policy stores even if they have their default values. Without them,
// `sampan export` would take it for one of Harbor's, which are more lenient.

import {
  initialPolicySettings,
  lenientSettings,
  type PolicySetting,
  projectSetting,
} from "../../schema/project-settings.ts";

type Metadata = Readonly<Record<string, string>>;

export function withPolicyDefaults(metadata: Metadata): Metadata {
  if (!projectSetting(metadata, "prevent_vul")) return metadata;
  const missing = (Object.keys(lenientSettings) as PolicySetting[]).filter((key) => !metadata[key]);
  return {
    ...metadata,
    ...Object.fromEntries(missing.map((key) => [key, initialPolicySettings[key]])),
  };
}
