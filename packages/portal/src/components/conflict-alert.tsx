// Lists what another user has changed in a record that this user was about to save, delete or run.

import { Alert, Stack, Text } from "@mantine/core";
import { TriangleAlert } from "lucide-react";
import { type ReactNode, useEffect, useRef } from "react";
import type { RecordChangedError } from "../api/client.ts";

export function ConflictAlert({ error }: { readonly error: RecordChangedError }): ReactNode {
  const alert = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // A second Enter must not confirm the list unread.
    alert.current?.focus({ preventScroll: true });
    alert.current?.scrollIntoView({ block: "nearest" });
  }, []);
  return (
    <Alert
      ref={alert}
      tabIndex={-1}
      color="yellow"
      icon={<TriangleAlert size={18} />}
      className="wrap-anywhere"
      // The margin brings the buttons below into view too.
      style={{ outline: "none", scrollMarginBottom: 72 }}
    >
      <Stack gap="xs">
        <Text size="sm" fw={600}>
          {error.summary}
        </Text>
        <Stack component="dl" gap={6} m={0}>
          {error.changes.map(({ label, text }) => (
            <div key={label + text}>
              <Text component="dt" size="xs" fw={600}>
                {label}
              </Text>
              <Text component="dd" size="sm">
                {text}
              </Text>
            </div>
          ))}
        </Stack>
        <Text size="sm">{error.hint}</Text>
      </Stack>
    </Alert>
  );
}
