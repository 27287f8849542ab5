// Drains a store of its leaders or of all its regions, and undoes either.

import { Menu, Text } from "@mantine/core";
import type { ApiKvStore } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { ConfirmDialog, FormDialog } from "../../components/dialogs.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useText } from "./messages.ts";

export function DrainMenu({ store }: { readonly store: ApiKvStore }): ReactNode {
  const t = useText();
  const { id, address, state, evicted, regions } = store;
  const [dialog, setDialog] = useState<"evict" | "remove" | null>(null);
  const onClose = () => setDialog(null);
  const params = { store: id };
  const unevict = useAction(() => send("DELETE /system/kv/stores/:store/eviction", { params }), {
    success: t("unevictDone", { id }),
  });
  const keep = useAction(() => send("DELETE /system/kv/stores/:store/removal", { params }), {
    success: t("keepDone", { id }),
  });
  if (state === "tombstone") return null;
  return (
    <>
      <RowMenu name={t("storeName", { id })}>
        {/* An older PD does not report whether the store is evicted, so both items are offered. */}
        {evicted !== true && <Menu.Item onClick={() => setDialog("evict")}>{t("evict")}</Menu.Item>}
        {evicted !== false && (
          <Menu.Item onClick={() => unevict.mutate()}>{t("unevict")}</Menu.Item>
        )}
        {state === "offline" ? (
          <Menu.Item onClick={() => keep.mutate()}>{t("keep")}</Menu.Item>
        ) : (
          <Menu.Item c="var(--mantine-color-red-text)" onClick={() => setDialog("remove")}>
            {t("remove")}
          </Menu.Item>
        )}
      </RowMenu>
      {dialog === "evict" && (
        <FormDialog
          title={t("evictTitle", { id })}
          submitLabel={t("evict")}
          submit={() => send("PUT /system/kv/stores/:store/eviction", { params })}
          success={t("evictDone", { id })}
          onClose={onClose}
        >
          <Text size="sm" className="wrap-anywhere">
            {t("evictWarning", { address })}
          </Text>
        </FormDialog>
      )}
      {dialog === "remove" && (
        <ConfirmDialog
          title={t("removeTitle", { id })}
          submitLabel={t("remove")}
          submit={() => send("PUT /system/kv/stores/:store/removal", { params })}
          success={t("removeDone", { id })}
          onClose={onClose}
        >
          {t("removeWarning", { address, count: regions })}
        </ConfirmDialog>
      )}
    </>
  );
}
