// The settings that a vulnerability policy gets when it is first turned on. A policy that release 0.2.0
// stored lacks them and is lenient, so that an upgrade denies no pull that it used to allow.

import {
  initialPolicySettings,
  legacySettings,
  type PolicySetting,
  projectSetting,
} from "../../schema/project-settings.ts";

type Metadata = Readonly<Record<string, string>>;

/**
 * Returns `after` with the settings that it must store. Saving a lenient policy, or turning it off and
 * on again, leaves it lenient. Deleting a setting restores its initial value.
 */
export function withPolicyDefaults(before: Metadata, after: Metadata): Metadata {
  const wasOn = projectSetting(before, "prevent_vul");
  const isOn = projectSetting(after, "prevent_vul");
  const metadata = { ...after };
  for (const [key, legacy] of Object.entries(legacySettings).sort()) {
    if (after[key] !== undefined) continue;
    const wasLenient = wasOn && before[key] === undefined;
    if (isOn && !wasLenient) metadata[key] = initialPolicySettings[key as PolicySetting];
    if (!isOn && wasLenient) metadata[key] = legacy;
  }
  return metadata;
}
