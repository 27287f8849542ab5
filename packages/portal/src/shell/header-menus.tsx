// The controls at the right of the header: language, colour scheme and account.

import {
  ActionIcon,
  Avatar,
  Badge,
  Button,
  Menu,
  UnstyledButton,
  useComputedColorScheme,
  useMantineColorScheme,
} from "@mantine/core";
import { Braces, KeyRound, Languages, LogOut, Moon, Sun, UserRound } from "lucide-react";
import type { ReactNode } from "react";
import { Link, useLocation } from "react-router";
import { request } from "../api/client.ts";
import { describeError, notify } from "../api/queries.ts";
import { useSession } from "../api/session.ts";
import { type Language, languages, setLanguage } from "../i18n/messages.ts";
import { signInLink } from "../links.ts";
import { useText } from "./messages.ts";

export function Preferences(): ReactNode {
  const t = useText();
  const { toggleColorScheme } = useMantineColorScheme();
  const isDark = useComputedColorScheme() === "dark";
  return (
    <>
      <Menu position="bottom-end">
        <Menu.Target>
          <ActionIcon variant="subtle" color="gray" size="lg" aria-label={t("language")}>
            <Languages size={18} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          {Object.entries(languages).map(([code, name]) => (
            <Menu.Item key={code} lang={code} onClick={() => setLanguage(code as Language)}>
              {name}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
      <ActionIcon
        variant="subtle"
        color="gray"
        size="lg"
        aria-label={t("switchTheme")}
        onClick={toggleColorScheme}
      >
        {isDark ? <Sun size={18} /> : <Moon size={18} />}
      </ActionIcon>
    </>
  );
}

export function AccountMenu(): ReactNode {
  const t = useText();
  const here = useLocation();
  const { user, info } = useSession();
  if (info.sampan_auth === "none") {
    return (
      <Badge color="yellow" ml={4} visibleFrom="sm" title={t("noAuthenticationHint")}>
        {t("noAuthentication")}
      </Badge>
    );
  }
  if (user === null) {
    return (
      <Button component={Link} to={signInLink(here)} size="xs" ml={4}>
        {t("signIn")}
      </Button>
    );
  }
  return (
    <Menu position="bottom-end" width={200}>
      <Menu.Target>
        <UnstyledButton aria-label={t("account")} ml={4} bdrs="xl">
          <Avatar color="sea" size={32} />
        </UnstyledButton>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Label className="wrap-anywhere">{user.username}</Menu.Label>
        <Menu.Item component={Link} to="/account" leftSection={<UserRound size={15} />}>
          {t("account")}
        </Menu.Item>
        <Menu.Item component={Link} to="/account/tokens" leftSection={<KeyRound size={15} />}>
          {t("tokens")}
        </Menu.Item>
        <Menu.Item component={Link} to="/explorer" leftSection={<Braces size={15} />}>
          {t("explorer")}
        </Menu.Item>
        <Menu.Divider />
        <Menu.Item
          onClick={user.oidc_user_meta === undefined ? signOut : signOutOfOidc}
          leftSection={<LogOut size={15} />}
        >
          {t("signOut")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}

/** The registry may send the browser on to the provider's logout page. */
function signOutOfOidc(): void {
  location.assign("/c/oidc/logout");
}

/** Loads the portal again, so that none of the user's data stays in memory. */
function signOut(): void {
  request("GET /c/log_out").then(
    () => location.assign("/projects"),
    (error: Error) => notify(describeError(error), "red"),
  );
}
