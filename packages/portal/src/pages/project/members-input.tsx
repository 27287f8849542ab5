// Chooses the members of a virtual project, and their order.

import { ActionIcon, Group, Select, Stack, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { virtualMembersMax } from "@sampan/registry/schema";
import { ArrowUp, X } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { contains } from "../../components/list-state.ts";
import { useText } from "./messages.ts";

const typingPauseMs = 200;

interface Props {
  readonly value: readonly string[];
  readonly error?: ReactNode;
  onChange(members: string[]): void;
}

export function MembersInput({ value, error, onChange }: Props): ReactNode {
  const t = useText();
  const [search, setSearch] = useState("");
  const [typed] = useDebouncedValue(search, typingPauseMs);
  const projects = usePage("GET /projects", {
    query: { page_size: 100, q: contains("name", typed) },
  });
  const offered = (projects.data?.rows ?? []).filter(
    (each) => !each.virtual_members && !value.includes(each.name),
  );
  const without = (name: string) => value.filter((each) => each !== name);
  return (
    <Stack gap="xs">
      {value.map((name, index) => (
        <Group key={name} gap="xs" wrap="nowrap">
          <Text size="sm" flex={1} className="wrap-anywhere">
            {index + 1}. {name}
          </Text>
          <ActionIcon
            variant="default"
            aria-label={t("moveUp", { name })}
            disabled={index === 0}
            onClick={() => onChange(without(name).toSpliced(index - 1, 0, name))}
          >
            <ArrowUp size={15} />
          </ActionIcon>
          <ActionIcon
            variant="default"
            aria-label={t("removeServed", { name })}
            onClick={() => onChange(without(name))}
          >
            <X size={15} />
          </ActionIcon>
        </Group>
      ))}
      <Select
        label={t("addServed")}
        searchable
        disabled={value.length >= virtualMembersMax}
        data={offered.map(({ name }) => name)}
        value={null}
        error={error ?? projects.error?.message}
        searchValue={search}
        onSearchChange={setSearch}
        onChange={(name) => {
          if (name !== null) onChange([...value, name]);
          setSearch("");
        }}
      />
    </Stack>
  );
}
