// The search box in the header. It suggests projects and repositories; Enter opens the search page.

import { Box, Combobox, Group, Kbd, Text, TextInput, useCombobox } from "@mantine/core";
import { useDebouncedValue, useHotkeys, useMediaQuery } from "@mantine/hooks";
import { FolderOpen, type LucideIcon, Package, PackageSearch, Search } from "lucide-react";
import { type ReactNode, useRef, useState } from "react";
import { useLocation, useNavigate } from "react-router";
import { usePage } from "../../api/queries.ts";
import { useFollowUrl } from "../../components/follow-url.ts";
import { contains } from "../../components/list-state.ts";
import { projectLink, repositoryLink } from "../../links.ts";
import { useText } from "./search-messages.ts";
import { packageSearchLink, parseSearch, searchCharsMax } from "./search-query.ts";

const typingPauseMs = 150;
const submitLabels = {
  name: "searchFor",
  artifact: "searchFor",
  reference: "open",
  package: "containing",
  vulnerability: "affectedBy",
} as const;

interface Suggestion {
  readonly icon: LucideIcon;
  readonly label: string;
  readonly to: string;
  readonly kind?: string;
}

export function SearchBox(): ReactNode {
  const t = useText();
  const navigate = useNavigate();
  const { pathname, search } = useLocation();
  const input = useRef<HTMLInputElement>(null);
  const combobox = useCombobox({ onDropdownClose: () => combobox.resetSelectedOption() });
  const isNarrow = useMediaQuery("(max-width: 48em)");
  const [text, setText] = useState("");
  const searched = pathname === "/search" ? (new URLSearchParams(search).get("q") ?? "") : "";
  useFollowUrl(input, () => setText(searched));

  const focus = (): void => {
    if (document.querySelector("[aria-modal=true]") !== null) return;
    input.current?.focus();
    input.current?.select();
  };
  useHotkeys([["/", focus]]);
  useHotkeys([["mod+K", focus]], []);

  const query = parseSearch(text);
  const resultsLink = `/search?${new URLSearchParams({ q: text.trim() })}`;
  const isOpen = combobox.dropdownOpened && query.text !== "";
  const matches = useSuggestions(isOpen && query.type === "name" ? query.text : "");
  const suggestions: Suggestion[] = [
    ...matches,
    { icon: Search, label: t(submitLabels[query.type], { text: query.text }), to: resultsLink },
  ];
  if (query.type === "name") {
    suggestions.push({
      icon: PackageSearch,
      label: t("containing", { text }),
      to: packageSearchLink(text),
    });
  }
  const go = (to: string): void => {
    combobox.closeDropdown();
    input.current?.blur();
    if (to !== resultsLink) setText("");
    void navigate(to);
  };
  return (
    <Box
      component="form"
      role="search"
      flex="0 1 28rem"
      miw={0}
      onSubmit={(event) => {
        event.preventDefault();
        if (query.text !== "") go(resultsLink);
      }}
    >
      <Combobox store={combobox} onOptionSubmit={go} shadow="md" keepMounted={false}>
        <Combobox.Target withExpandedAttribute>
          <TextInput
            ref={input}
            aria-label={t("search")}
            aria-keyshortcuts="/ Control+K Meta+K"
            placeholder={t(isNarrow ? "search" : "placeholder")}
            enterKeyHint="search"
            autoCapitalize="none"
            spellCheck={false}
            maxLength={searchCharsMax}
            leftSection={<Search size={15} />}
            rightSection={
              text === "" && (
                <Kbd size="xs" visibleFrom="sm" aria-hidden>
                  /
                </Kbd>
              )
            }
            rightSectionPointerEvents="none"
            styles={{ input: { textOverflow: "ellipsis" } }}
            value={text}
            onChange={(event) => {
              setText(event.currentTarget.value);
              combobox.resetSelectedOption();
              if (event.currentTarget.value.trim() === "") combobox.closeDropdown();
              else combobox.openDropdown();
            }}
            onBlur={() => combobox.closeDropdown()}
          />
        </Combobox.Target>
        <Combobox.Dropdown hidden={!isOpen} miw={280}>
          <Combobox.Options aria-label={t("suggestions")}>
            {suggestions.map(({ icon: Icon, label, to, kind }) => (
              <Combobox.Option key={to} value={to}>
                <Group gap="xs" wrap="nowrap">
                  <Icon size={15} />
                  <Text inherit truncate flex={1}>
                    {label}
                  </Text>
                  <Text size="xs">{kind}</Text>
                </Group>
              </Combobox.Option>
            ))}
          </Combobox.Options>
        </Combobox.Dropdown>
      </Combobox>
    </Box>
  );
}

function useSuggestions(typed: string): Suggestion[] {
  const t = useText();
  const [name] = useDebouncedValue(typed.toLowerCase(), typingPauseMs);
  const enabled = name !== "";
  const projects = usePage("GET /projects", { query: { name, page_size: 3 }, enabled });
  const repositories = usePage("GET /repositories", {
    query: { q: contains("name", name), page_size: 6 },
    enabled,
  });
  const suggestions = [
    ...(projects.data?.rows ?? []).map((row) => ({
      icon: FolderOpen,
      label: row.name,
      to: projectLink(row.name),
      kind: t("project"),
    })),
    ...(repositories.data?.rows ?? []).map((row) => ({
      icon: Package,
      label: row.name,
      to: repositoryLink(row.name),
      kind: t("repository"),
    })),
  ];
  // The rows may still be those of the previous text.
  return suggestions.filter(({ label }) => typed !== "" && label.includes(typed.toLowerCase()));
}
