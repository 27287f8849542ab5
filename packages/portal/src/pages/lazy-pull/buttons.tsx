// The buttons that convert the images of a project, a repository or an artifact, and remove the copies.

import { Button, Text } from "@mantine/core";
import {
  type ArtifactRef,
  artifactRoute,
  type RepositoryRef,
  repositoryRoute,
} from "@sampan/registry/api";
import type { ApiLazyPullBatch } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { ConfirmDialog, FormDialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";

/** A project, a repository or an artifact. */
type Scope = Pick<ArtifactRef, "project"> | RepositoryRef | ArtifactRef;

interface ScopeProps {
  readonly name: string;
  readonly scope: Scope;
  readonly label: string;
}

type Items = ApiLazyPullBatch["artifacts"];

function sendOne(method: "POST" | "DELETE", params: Scope, after: string | undefined) {
  const query = { after };
  if ("reference" in params) return send(`${method} ${artifactRoute}/lazy-pull`, { params });
  if ("repository" in params)
    return send(`${method} ${repositoryRoute}/lazy-pull`, { params, query });
  return send(`${method} /projects/:project/lazy-pull`, { params, query });
}

/** Sends the request for each page of artifacts. */
export async function sendAll(method: "POST" | "DELETE", scope: Scope): Promise<Items> {
  const items: Items = [];
  let after: string | undefined;
  do {
    const batch = await sendOne(method, scope, after);
    items.push(...batch.artifacts);
    after = batch.next;
  } while (after !== undefined);
  return items;
}

export function ConvertAllButton({ name, scope, label }: ScopeProps): ReactNode {
  const t = useText();
  const { project, can } = useProject();
  const [isOpen, setOpen] = useState(false);
  if (!can("repository:push") || project.registry_id) return null;
  const submit = async (): Promise<void> => {
    const items = await sendAll("POST", scope);
    const converted = items.filter(({ outcome }) => outcome === "converted").length;
    notify(t("queued", { number: items.length - converted, converted }), "green");
  };
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        {label}
      </Button>
      {isOpen && (
        <FormDialog
          title={label}
          submitLabel={label}
          submit={submit}
          onClose={() => setOpen(false)}
        >
          <Text size="sm">
            {t("convertAllHint", { name })} {t("hint")}
          </Text>
        </FormDialog>
      )}
    </>
  );
}

export function RemoveCopiesButton({ name, scope, label }: ScopeProps): ReactNode {
  const t = useText();
  const [isOpen, setOpen] = useState(false);
  if (!useProject().can("artifact:delete")) return null;
  const submit = async (): Promise<void> => {
    const items = await sendAll("DELETE", scope);
    const kept = items.filter(({ outcome }) => outcome !== "removed");
    const removed = t("removed", { number: items.length - kept.length });
    if (kept.length === 0) notify(removed, "green");
    else {
      const reason = kept[0]?.reason ?? "";
      notify(`${removed} ${t("kept", { number: kept.length, reason })}`, "yellow");
    }
  };
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        {label}
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={label}
          submitLabel={label}
          submit={submit}
          onClose={() => setOpen(false)}
        >
          {t("removeHint", { name })}
        </ConfirmDialog>
      )}
    </>
  );
}
