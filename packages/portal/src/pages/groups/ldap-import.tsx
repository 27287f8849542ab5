// Searches the LDAP directory and creates accounts for the selected users.

import { Button, Checkbox, Stack, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import type { ApiLdapImportFailure, ApiLdapUser } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { ApiError, send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { Loaded } from "../../components/states.tsx";
import { useText } from "./messages.ts";

const shownMax = 50;

/** Renders nothing unless the registry uses LDAP. */
export function LdapImportButton(): ReactNode {
  const t = useText();
  const [isOpen, setOpen] = useState(false);
  if (useSession().info.auth_mode !== "ldap_auth") return null;
  return (
    <>
      <Button variant="default" onClick={() => setOpen(true)}>
        {t("importUsers")}
      </Button>
      {isOpen && <LdapImportDialog onClose={() => setOpen(false)} />}
    </>
  );
}

function LdapImportDialog({ onClose }: { onClose: () => void }): ReactNode {
  const t = useText();
  const [text, setText] = useState("");
  const [username] = useDebouncedValue(text.trim(), 300);
  // The API finds only an exact name, or else the first 1,000 users, which are filtered here.
  const listed = useJson("GET /ldap/users/search");
  const exact = useJson("GET /ldap/users/search", { query: { username } });
  const matching = (users: readonly ApiLdapUser[]): ApiLdapUser[] => {
    const part = username.toLowerCase();
    const similar = users.filter((user) =>
      `${user.username} ${user.realname} ${user.email}`.toLowerCase().includes(part),
    );
    const all = [...(exact.data ?? []), ...similar];
    return [...new Map(all.map((user) => [user.username, user])).values()];
  };
  const [selected, setSelected] = useState<string[]>([]);

  const submit = async (): Promise<void> => {
    if (selected.length === 0) throw new Error(t("selectOne"));
    try {
      await send("POST /ldap/users/import", { body: { ldap_uid_list: selected } });
    } catch (error) {
      // If only some users fail, the response lists them, and the others have been imported.
      if (!(error instanceof ApiError && Array.isArray(error.body))) throw error;
      const failures: ApiLdapImportFailure[] = error.body;
      setSelected(failures.map(({ uid }) => uid));
      const causes = failures.map(
        ({ uid, error: cause }) =>
          `${uid}: ${cause === "unknown_user" || cause === "failed_search_user" ? t(cause) : cause}`,
      );
      throw new Error(t("notImported", { failures: causes.join("; ") }));
    }
  };
  return (
    <FormDialog
      title={t("importUsers")}
      submitLabel={selected.length === 0 ? t("import") : `${t("import")} (${selected.length})`}
      success={t("imported")}
      submit={submit}
      onClose={onClose}
    >
      <TextInput
        label={t("searchDirectory")}
        description={t("importHint")}
        data-autofocus
        autoCapitalize="none"
        maxLength={255}
        value={text}
        onChange={(event) => setText(event.currentTarget.value)}
      />
      <Loaded query={listed}>
        {(all) => {
          const users = matching(all);
          return (
            <Checkbox.Group value={selected} onChange={setSelected}>
              <Stack
                gap="xs"
                mah={320}
                p={2}
                style={{ overflowY: "auto" }}
                className="wrap-anywhere"
              >
                {users.slice(0, shownMax).map((user) => (
                  <Checkbox
                    key={user.username}
                    value={user.username}
                    label={user.username}
                    description={[user.realname, user.email].filter(Boolean).join(" · ")}
                  />
                ))}
                <Text size="sm" c="dimmed" role="status">
                  {users.length === 0 && t("noneFound")}
                  {users.length > shownMax &&
                    t("moreFound", { shown: shownMax, total: users.length })}
                </Text>
              </Stack>
            </Checkbox.Group>
          );
        }}
      </Loaded>
    </FormDialog>
  );
}
