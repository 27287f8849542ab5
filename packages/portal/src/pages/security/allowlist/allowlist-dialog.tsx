// Edits the IDs and the expiry of a CVE allowlist.

import { Group, Radio, Text, Textarea, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import {
  type AllowlistText,
  type ApiAllowlistChange,
  type ApiCveAllowlist,
  allowlistChangeOf,
  allowlistEntriesMax,
  allowlistEntriesOf,
  allowlistLine,
  parseAllowlistText,
} from "@sampan/registry/schema";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useRef, useState } from "react";
import { FormDialog } from "../../../components/dialogs.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { usePolicyText } from "../policy-messages.ts";
import { dayOf, endOfDay } from "./allowlist-input.ts";
import { useAllowlistText } from "./allowlist-messages.ts";

export interface AllowlistDialogProps {
  readonly allowlist: ApiCveAllowlist;
  /** Given only for a project, which may use the system's list instead of its own. */
  readonly usesSystem?: boolean;
  /** Receives null if the project is to use the system's list. */
  readonly save: (change: ApiAllowlistChange | null) => Promise<unknown>;
  readonly onClose: () => void;
}

export function AllowlistDialog({
  allowlist,
  usesSystem,
  save,
  onClose,
}: AllowlistDialogProps): ReactNode {
  const t = usePolicyText();
  const text = useAllowlistText();
  const common = useCommonText();
  const dateInput = useRef<HTMLInputElement>(null);
  // Only the difference from the list as it was opened is saved, so the changes of others stay.
  const [stored] = useState(() => allowlistEntriesOf(allowlist));
  const [storedDay] = useState(() => dayOf(allowlist.expires_at));
  const form = useForm({
    initialValues: {
      source: usesSystem ? "system" : "own",
      ids: stored.map(allowlistLine).join("\n"),
      day: storedDay,
    },
    validate: {
      day(day) {
        // A partly typed date has an empty value, which would mean no expiry.
        if (dateInput.current?.validity.badInput) return t("invalidDate");
        const end = endOfDay(day);
        return end === null || day === storedDay || end * 1000 > Date.now()
          ? null
          : t("invalidDate");
      },
    },
  });
  const { source, ids, day } = form.values;
  // Reading is asynchronous, because the YAML parser loads on first use.
  const read = () =>
    parseAllowlistText(ids, { allowsLists: true, stored: stored.map(({ id }) => id) });
  const preview = useQuery({
    queryKey: ["allowlist-text", ids],
    queryFn: read,
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  const skipped = preview.data?.skipped ?? [];
  const errorOf = ({ entries, problems: [first] }: AllowlistText): string | null => {
    if (first === undefined) {
      return entries.length > allowlistEntriesMax
        ? t("tooManyIds", { max: allowlistEntriesMax })
        : null;
    }
    const problem =
      first.code === "invalid-id"
        ? t("invalidId", { id: first.text })
        : text(first.code, { text: first.text });
    return text("atLine", { line: first.line, problem });
  };
  const edited = async (): Promise<ApiAllowlistChange> => {
    const parsed = await read();
    const error = errorOf(parsed);
    if (error !== null) throw new Error(error);
    return {
      ...allowlistChangeOf(stored, parsed.entries),
      expires_at: day === storedDay ? undefined : endOfDay(day),
    };
  };
  return (
    <FormDialog
      title={t("editAllowlist")}
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => source === "system" || !form.validate().hasErrors}
      submit={async () => save(source === "system" ? null : await edited())}
      onClose={onClose}
    >
      {usesSystem !== undefined && (
        <Radio.Group label={t("listSource")} {...form.getInputProps("source")}>
          <Group mt={6}>
            <Radio value="system" label={t("systemList")} />
            <Radio value="own" label={t("ownList")} />
          </Group>
        </Radio.Group>
      )}
      {source === "own" && (
        <>
          <Textarea
            data-autofocus
            label={t("ids")}
            description={`${t("idsHint")} ${text("trivyHint")}`}
            placeholder="CVE-2023-45853"
            rows={8}
            spellCheck={false}
            {...form.getInputProps("ids")}
          />
          {skipped.length > 0 && (
            <Text size="xs" c="dimmed" role="status" lineClamp={3} className="wrap-anywhere">
              {text("skipped", { ids: skipped.join(", ") })}
            </Text>
          )}
          <TextInput
            ref={dateInput}
            type="date"
            max="9999-12-30"
            label={t("expiry")}
            description={t("expiryHint")}
            {...form.getInputProps("day")}
          />
        </>
      )}
    </FormDialog>
  );
}
