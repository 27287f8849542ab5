// Evicts a node or readmits it, and names the supernodes that have not confirmed the change.

import { Alert, Text } from "@mantine/core";
import type { ApiEviction } from "@sampan/registry/schema";
import { TriangleAlert } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { ConfirmDialog, Dialog } from "../../components/dialogs.tsx";
import { useText } from "./action-messages.ts";
import { CommandInstead, Reasons, useRefusals } from "./swarm-control.tsx";

export interface EvictionChange {
  readonly action: "evict" | "readmit";
  readonly node: string;
  readonly name: string;
}

export function EvictionDialog(
  props: EvictionChange & { readonly onClose: () => void },
): ReactNode {
  const { action, node, name, onClose } = props;
  const t = useText();
  const refusals = useRefusals("all");
  const [result, setResult] = useState<ApiEviction | null>(null);
  const isEviction = action === "evict";
  const title = t(`${action}Named`, { name });

  if (result !== null) {
    const missing = result.supernodes.filter(({ confirmed }) => !confirmed);
    const counts = { missing: missing.length, total: result.supernodes.length };
    return (
      <Dialog title={title} onClose={onClose}>
        <Alert color="yellow" icon={<TriangleAlert size={18} />} title={t("unconfirmed", counts)}>
          {t("unconfirmedHint")}
          <Reasons rows={missing} />
        </Alert>
      </Dialog>
    );
  }
  if (refusals !== null) {
    const command = `sampan swarm evict ${isEviction ? "" : "--undo "}${node}`;
    return (
      <Dialog title={title} onClose={onClose}>
        <CommandInstead refusals={refusals} where={t("runOnSupernode")} command={command} />
      </Dialog>
    );
  }
  const finish = (changed: ApiEviction): void => {
    if (changed.supernodes.every(({ confirmed }) => confirmed)) {
      notify(t(isEviction ? "evictedEverywhere" : "readmittedEverywhere", { name }), "green");
      onClose();
    } else setResult(changed);
  };
  const method = isEviction ? "PUT" : "DELETE";
  return (
    <ConfirmDialog
      title={title}
      submitLabel={t(action)}
      isDestructive={isEviction}
      submit={() => send(`${method} /system/p2p/evictions/:node`, { params: { node } })}
      onDone={finish}
      onClose={onClose}
    >
      {t(isEviction ? "evictWarning" : "readmitHint")}
      <Text size="xs" c="dimmed" ff="monospace" mt="xs">
        {node}
      </Text>
    </ConfirmDialog>
  );
}
