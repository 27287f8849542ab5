// Saves the scan settings and pull policies of a project or of the system.

import { ownerOf } from "@sampan/registry/api";
import { initialPolicySettings, type SystemPolicyName } from "@sampan/registry/schema";
import type { UseMutationResult } from "@tanstack/react-query";
import { use } from "react";
import { send } from "../../../api/client.ts";
import type { LabelOf } from "../../../api/difference-text.ts";
import { useShown } from "../../../api/edits.ts";
import { keyOf, queryClient, useAction, useJson } from "../../../api/queries.ts";
import { ifUnchanged } from "../../../api/records.ts";
import { ProjectContext } from "../../../api/session.ts";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { usePolicyText } from "../policy-messages.ts";
import { partLabel } from "./part-label.ts";

type Settings = Partial<Record<string, string>>;

type Path = "/projects/:project" | `/system/policies/${SystemPolicyName}`;

export interface PolicyEdits {
  readonly path: Path;
  readonly saved: Settings;
  /** The settings that the user has changed, and the UUID of a chosen `scanner`. */
  readonly changes: Readonly<Record<string, string>>;
  readonly setChanges: (unsaved: Record<string, string>) => void;
}

export function useSavePolicy({
  path,
  saved,
  changes,
  setChanges,
}: PolicyEdits): UseMutationResult<void, Error, void> {
  const t = usePolicyText();
  const common = useCommonText();
  const scope = use(ProjectContext);
  const { params } = ownerOf(scope?.project.name);
  const enabled = scope?.can("scanner:read") ?? false;
  const current = useJson("GET /projects/:project/scanner", { params, enabled });
  const shown = useShown({ saved, scanner: current.data?.name }, Object.keys(changes).length > 0);
  const labelOf = (name: string): string => partLabel(name, t);
  return useAction(
    async () => {
      const { scanner, ...edits } = changes;
      if (scanner !== undefined) {
        await chooseScanner(params, shown.scanner, scanner);
        // It must not be saved again if the other settings fail.
        await current.refetch();
        setChanges(edits);
      }
      if (Object.keys(edits).length > 0)
        await saveSettings(path, { params, shown: shown.saved, edits, labelOf });
      // Otherwise the switches would show their old values until the project has been read again.
      await queryClient.invalidateQueries({ queryKey: [keyOf(`GET ${path}`, params)] });
      setChanges({});
    },
    { success: common("saved"), showsError: true },
  );
}

interface SettingsEdit {
  readonly params: { readonly project: string };
  readonly shown: Settings;
  readonly edits: Readonly<Record<string, string>>;
  readonly labelOf: LabelOf;
}

/** Only the edited settings are compared, because the others do not depend on them. */
function saveSettings(
  path: Path,
  { params, shown, edits, labelOf }: SettingsEdit,
): Promise<unknown> {
  const part = ({ metadata }: { readonly metadata?: Settings }) => {
    const all: Settings = { ...initialPolicySettings, ...metadata };
    return Object.fromEntries(Object.keys(edits).map((name) => [name, all[name] ?? "false"]));
  };
  const seen = { params, shown: part({ metadata: shown }), part, labelOf, isEdit: true };
  return ifUnchanged(`GET ${path}`, seen, (headers, _, record) => {
    // A system policy's settings are replaced as a whole.
    const metadata = path === "/projects/:project" ? edits : { ...record.metadata, ...edits };
    return send(`PUT ${path}`, { params, body: { metadata }, headers });
  });
}

/** `shown` is the name of the project's scanner. */
function chooseScanner(
  params: SettingsEdit["params"],
  shown: string | undefined,
  uuid: string,
): Promise<unknown> {
  return ifUnchanged(
    "GET /projects/:project/scanner",
    { params, shown: { scanner: shown }, part: ({ name }) => ({ scanner: name }), isEdit: true },
    (headers) => send("PUT /projects/:project/scanner", { params, body: { uuid }, headers }),
  );
}
