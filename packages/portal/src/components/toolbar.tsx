// The controls around a table: the filter box above it, and the menu of each row.

import { ActionIcon, Group, Menu, TextInput } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { Ellipsis, Search } from "lucide-react";
import { type ReactNode, useRef } from "react";
import { useCommonText } from "../i18n/shared-messages.ts";
import { useFollowUrl } from "./follow-url.ts";
import type { ListState } from "./list-state.ts";

const typingPauseMs = 250;

export interface ToolbarProps {
  /** If it is given, the toolbar has a filter box for `list.search`. */
  readonly list?: ListState;
  readonly placeholder?: string;
  /** Further filters. */
  readonly children?: ReactNode;
  readonly actions?: ReactNode;
}

export function Toolbar({ list, placeholder, children, actions }: ToolbarProps): ReactNode {
  return (
    <Group justify="space-between" mb="sm" gap="xs">
      <Group gap="xs" flex="1 1 auto">
        {list && <FilterBox list={list} placeholder={placeholder} />}
        {children}
      </Group>
      {actions && <Group gap="xs">{actions}</Group>}
    </Group>
  );
}

export interface FilterBoxProps {
  readonly list: ListState;
  /** The parameter of the URL that holds the text. */
  readonly name?: string;
  readonly placeholder?: string;
  readonly width?: string;
}

export function FilterBox({
  list,
  name = "search",
  placeholder,
  width,
}: FilterBoxProps): ReactNode {
  const value = list.get(name);
  const t = useCommonText();
  const input = useRef<HTMLInputElement>(null);
  const apply = useDebouncedCallback((text: string) => list.set({ [name]: text }), typingPauseMs);
  useFollowUrl(input, (isFromHistory) => {
    if (isFromHistory) apply.cancel();
    if (input.current) input.current.value = value;
  });
  return (
    <TextInput
      ref={input}
      type="search"
      w={width ?? { base: "100%", xs: 280 }}
      maxLength={255}
      aria-label={placeholder ?? t("filter")}
      placeholder={placeholder ?? t("filter")}
      leftSection={<Search size={15} />}
      defaultValue={value}
      onChange={(event) => apply(event.currentTarget.value)}
    />
  );
}

/** The children are `Menu.Item`s. `name` identifies the row for screen readers. */
export function RowMenu({ name, children }: { name: string; children: ReactNode }): ReactNode {
  const t = useCommonText();
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <ActionIcon variant="subtle" color="gray" aria-label={t("actionsFor", { name })}>
          <Ellipsis size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>{children}</Menu.Dropdown>
    </Menu>
  );
}
