// The frame around every page: header, sidebar and notices.

import { Alert, Anchor, AppShell, Badge, Burger, Container, Group, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import type { ReactNode } from "react";
import { Link, Outlet } from "react-router";
import { consolePart, homeLink } from "../api/console.ts";
import { useSession } from "../api/session.ts";
import { SearchBox } from "../pages/browse/search-box.tsx";
import { HealthBanner, useBannerReport } from "../pages/health/health-banner.tsx";
import { Banner } from "../pages/system/banner.tsx";
import { AccountMenu, Preferences } from "./header-menus.tsx";
import logo from "./logo.svg";
import { useText } from "./messages.ts";
import { Navigation } from "./navigation.tsx";

export function Layout(): ReactNode {
  const t = useText();
  const { isAdmin, info } = useSession();
  const [isOpen, { toggle, close }] = useDisclosure();
  const navbar = { width: 224, breakpoint: "md", collapsed: { mobile: !isOpen } };
  const report = useBannerReport();
  const footer = { height: report ? 44 : 0 };
  return (
    <AppShell header={{ height: 56 }} navbar={isAdmin ? navbar : undefined} footer={footer}>
      <Anchor href="#content" className="skip-link">
        {t("skipToContent")}
      </Anchor>
      <AppShell.Header>
        <Group h="100%" px="md" gap="sm" wrap="nowrap" justify="space-between">
          <Group gap="sm" wrap="nowrap">
            {isAdmin && (
              <Burger
                opened={isOpen}
                onClick={toggle}
                hiddenFrom="md"
                size="sm"
                aria-label={t("menu")}
              />
            )}
            <Anchor
              component={Link}
              to={homeLink}
              underline="never"
              aria-label="Sampan"
              c="inherit"
            >
              <Group gap="xs" wrap="nowrap">
                <img src={logo} alt="" width={28} height={28} />
                <Text fw={700} size="lg" visibleFrom="xs">
                  Sampan
                </Text>
              </Group>
            </Anchor>
          </Group>
          {consolePart === null && <SearchBox />}
          <Group gap={2} wrap="nowrap">
            <Preferences />
            {consolePart === null ? (
              <AccountMenu />
            ) : (
              <Badge color="gray" ml={4} title={t("consoleHint")}>
                {t("console")}
              </Badge>
            )}
          </Group>
        </Group>
      </AppShell.Header>
      {isAdmin && (
        <AppShell.Navbar p="xs" aria-label={t("navigation")} style={{ overflowY: "auto" }}>
          <Navigation onNavigate={close} />
        </AppShell.Navbar>
      )}
      <AppShell.Main id="content" tabIndex={-1} style={{ outline: "none" }}>
        <Container size={1280} px={{ base: "sm", sm: "xl" }} py="lg">
          {consolePart === null && <Banner />}
          {info.read_only && (
            <Alert color="yellow" mb="md">
              {t("readOnly")}
            </Alert>
          )}
          <Outlet />
        </Container>
      </AppShell.Main>
      {report && <HealthBanner report={report} />}
    </AppShell>
  );
}
