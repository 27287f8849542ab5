// The trusted signers of a project or of the system.

import { Badge, Button, Group, Text } from "@mantine/core";
import { ownerOf } from "@sampan/registry/api";
import type { ApiSigner } from "@sampan/registry/schema";
import { Plus, Signature } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../../api/client.ts";
import { usePage } from "../../../api/queries.ts";
import { ifUnchanged } from "../../../api/records.ts";
import { useProject } from "../../../api/session.ts";
import { CopyButton } from "../../../components/code.tsx";
import { type Column, DataTable } from "../../../components/data-table.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section } from "../../../components/page.tsx";
import { EmptyState } from "../../../components/states.tsx";
import { ShortDigest, Time } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { usePolicyText } from "../policy-messages.ts";
import { RemoveButton } from "../remove-button.tsx";
import { SignerDialog } from "./signer-dialog.tsx";
import { useWithdrawnHint } from "./withdrawn-hint.ts";

export function ProjectSignersPage(): ReactNode {
  const { project, can } = useProject();
  return <Signers scope="project" project={project.name} canUpdate={can("project:update")} />;
}

export function SystemSignersPage(): ReactNode {
  return <Signers scope="system" canUpdate />;
}

interface SignersProps {
  readonly scope: ApiSigner["scope"];
  readonly project?: string;
  readonly canUpdate: boolean;
}

function Signers({ scope, project, canUpdate }: SignersProps): ReactNode {
  const t = usePolicyText();
  const common = useCommonText();
  const [isAdding, setAdding] = useState(false);
  const list = useListState();
  const { route, params } = ownerOf(project);
  const signers = usePage(`GET ${route}/signers`, { params, query: list.query });
  const withdrawnHint = useWithdrawnHint(project, signers.data?.total === 0);
  const isSystem = scope === "system";
  const removeSigner = (signer: ApiSigner): Promise<unknown> => {
    // Removing the last signer has other effects, which the dialog describes.
    const shown = { ...signer, signers: signers.data?.total };
    const part = (all: readonly ApiSigner[]) => {
      const found = all.find(({ name, scope }) => name === signer.name && scope === signer.scope);
      return found && { ...found, signers: all.length };
    };
    const labelOf = (field: string) => (field === "signers" ? t("signers") : undefined);
    const seen = { params, query: { page_size: -1 }, shown, part, labelOf };
    return ifUnchanged(`GET ${route}/signers`, seen, (headers) =>
      send(`DELETE ${route}/signers/:signer`, {
        params: { ...params, signer: signer.name },
        headers,
      }),
    );
  };
  const columns: (Column<ApiSigner> | false)[] = [
    {
      title: common("name"),
      cell: (row) => (
        <Group gap="xs">
          <Text inherit fw={500}>
            {row.name}
          </Text>
          {row.scope !== scope && <Badge color="gray">{t("system")}</Badge>}
        </Group>
      ),
    },
    { title: t("type"), visibleFrom: "sm", cell: (row) => t(row.type) },
    { title: t("identity"), cell: (row) => <Identity signer={row} /> },
    { title: t("addedBy"), visibleFrom: "md", cell: (row) => row.creator },
    { title: t("added"), visibleFrom: "sm", cell: (row) => <Time value={row.creation_time} /> },
    canUpdate && {
      title: common("actions"),
      align: "right",
      cell: (row) =>
        row.scope === scope && (
          <RemoveButton name={row.name} title={t("removeSigner")} remove={() => removeSigner(row)}>
            {t("removeSignerHint", { name: row.name })}
            {signers.data?.total === 1 && (
              <Text inherit mt="xs" fw={600}>
                {t("lastSignerHint")}
              </Text>
            )}
          </RemoveButton>
        ),
    },
  ];
  return (
    <Section
      bare
      title={t("signers")}
      description={t(isSystem ? "systemSignersHint" : "projectSignersHint")}
      actions={
        canUpdate && (
          <Button leftSection={<Plus size={16} />} onClick={() => setAdding(true)}>
            {t("addSigner")}
          </Button>
        )
      }
    >
      <DataTable
        label={t("signers")}
        query={signers}
        list={list}
        columns={columns}
        rowKey={(row) => `${row.scope} ${row.name}`}
        empty={
          <EmptyState
            icon={Signature}
            title={t("noSigners")}
            hint={withdrawnHint ?? t(isSystem ? "noSystemSignersHint" : "noSignersHint")}
          />
        }
      />
      {isAdding && <SignerDialog project={project} onClose={() => setAdding(false)} />}
    </Section>
  );
}

function Identity({ signer }: { signer: ApiSigner }): ReactNode {
  if (signer.type === "key") {
    return (
      <Group gap={4} wrap="nowrap">
        <ShortDigest digest={signer.fingerprint ?? ""} />
        <CopyButton text={signer.public_key ?? ""} />
      </Group>
    );
  }
  return (
    <div className="wrap-anywhere">
      {signer.identity ?? signer.identity_pattern ?? signer.subject}
      <Text size="xs" c="dimmed">
        {signer.issuer}
      </Text>
    </div>
  );
}
