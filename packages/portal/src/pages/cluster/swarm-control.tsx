// Finds out whether the supernodes let the portal act, and shows the command to run if they do not.

import { Alert, List, Stack, Text } from "@mantine/core";
import type { ApiSwarmControl } from "@sampan/registry/schema";
import { Info } from "lucide-react";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { CopyLine } from "../../components/code.tsx";
import { useText } from "./action-messages.ts";

export type Refusals = ApiSwarmControl["supernodes"];

/**
 * Returns the supernodes if none of them allows the access. It returns null until that is known, so a
 * hung supernode does not hold up a form.
 */
export function useRefusals(needed: "all" | "preheat"): Refusals | null {
  const supernodes = useJson("GET /system/p2p/control").data?.supernodes;
  const isAllowed = supernodes?.some(({ access }) => access === "all" || access === needed);
  return supernodes === undefined || isAllowed ? null : supernodes;
}

interface CommandInsteadProps {
  readonly refusals: Refusals;
  readonly where: string;
  readonly command: string;
}

export function CommandInstead({ refusals, where, command }: CommandInsteadProps): ReactNode {
  const t = useText();
  return (
    <Stack gap="sm" className="wrap-anywhere">
      <Alert role="note" color="yellow" icon={<Info size={18} />}>
        {t(refusals.length === 0 ? "noSupernode" : "unavailable")}
        <Reasons rows={refusals} />
      </Alert>
      <Text size="sm">{where}</Text>
      <CopyLine text={command} />
    </Stack>
  );
}

/** Lists supernodes or nodes, each with the server's reason. */
export function Reasons({
  rows,
}: {
  rows: readonly { name: string; reason?: string }[];
}): ReactNode {
  if (rows.length === 0) return null;
  return (
    <List size="sm" mt={4} lang="en" className="wrap-anywhere">
      {rows.map(({ name, reason }, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: several nodes can have the same name.
        <List.Item key={index}>{`${name}: ${reason}`}</List.Item>
      ))}
    </List>
  );
}
