// Shows which nodes have not confirmed a block, and what keeps the blocks from reaching them.

import { Alert, Anchor, List, Stack, Text } from "@mantine/core";
import type { ApiPendingBlocks } from "@sampan/registry/schema";
import { CircleAlert } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useJson } from "../../api/queries.ts";
import { Dialog } from "../../components/dialogs.tsx";
import { Loaded } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { live } from "../cluster/figures.ts";
import { Remedy } from "../health/remedy.tsx";
import { useText } from "./messages.ts";

interface PendingProps {
  readonly pending: ApiPendingBlocks | undefined;
}

/** The command lists the rest. */
const shownMax = 500;

export function PendingProblems({ pending }: PendingProps): ReactNode {
  const t = useText();
  if (!pending?.problems.length) return null;
  return (
    <Alert color="yellow" mb="sm" icon={<CircleAlert size={18} />} title={t("pendingProblems")}>
      {pending.problems.map((problem) => (
        <Remedy key={problem} text={problem} />
      ))}
    </Alert>
  );
}

export function PendingCell(props: PendingProps & { readonly digest: string }): ReactNode {
  const { digest, pending } = props;
  const t = useText();
  const { number } = useFormats();
  const [isOpen, setOpen] = useState(false);
  if (pending === undefined) return null;
  const count = pending.blocks.find((each) => each.digest === digest)?.pending_count ?? 0;
  const label = t("pendingCount", { pending: number(count), total: number(pending.node_count) });
  if (count === 0) return label;
  return (
    <>
      <Anchor component="button" inherit fw={500} className="nowrap" onClick={() => setOpen(true)}>
        {label}
      </Anchor>
      {isOpen && <PendingDialog digest={digest} onClose={() => setOpen(false)} />}
    </>
  );
}

function PendingDialog(props: {
  readonly digest: string;
  readonly onClose: () => void;
}): ReactNode {
  const t = useText();
  const query = { digest: props.digest };
  const pending = useJson("GET /system/p2p/pending-blocks", { query, ...live });
  return (
    <Dialog title={t("pending")} onClose={props.onClose}>
      <Loaded query={pending}>
        {({ blocks: [block] }) => (
          <Stack gap="xs" className="wrap-anywhere">
            <Text size="sm">{t("pendingHint")}</Text>
            <List size="sm">
              {block?.pending_nodes.slice(0, shownMax).map(({ id, name, needs_upgrade }) => (
                <List.Item key={id}>{needs_upgrade ? t("needsUpgrade", { name }) : name}</List.Item>
              ))}
            </List>
            {block && block.pending_count > shownMax && <Text size="sm">{t("morePending")}</Text>}
          </Stack>
        )}
      </Loaded>
    </Dialog>
  );
}
