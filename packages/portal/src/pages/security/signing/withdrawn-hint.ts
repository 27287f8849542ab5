// Explains an empty list of signers that denies every image.

import { ownerOf } from "@sampan/registry/api";
import { useJson } from "../../../api/queries.ts";
import { usePolicyText } from "../policy-messages.ts";

/** Returns null if any signature passes. Without a project, the hint is about the system's list. */
export function useWithdrawnHint(project: string | undefined, isEmpty: boolean): string | null {
  const t = usePolicyText();
  const { route, params } = ownerOf(project);
  const { data } = useJson(`GET ${route}/withdrawn-trust`, { params, enabled: isEmpty });
  if (data?.accepts_any_signature !== false) return null;
  const flag = project !== undefined && data.formats.length > 0 ? ` --project ${project}` : "";
  return t("withdrawnHint", { command: `sampan trust reset${flag}` });
}
