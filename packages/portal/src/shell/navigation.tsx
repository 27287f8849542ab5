// The links in the sidebar, which only system administrators have.

import { NavLink, Text } from "@mantine/core";
import {
  ArchiveRestore,
  ArrowLeftRight,
  Bot,
  Braces,
  ClipboardCheck,
  Database,
  DatabaseBackup,
  Flame,
  FolderOpen,
  Gauge,
  HeartPulse,
  KeyRound,
  ListChecks,
  LockKeyhole,
  Network,
  Scale,
  ScrollText,
  Server,
  Settings,
  ShieldCheck,
  Tags,
  Trash2,
  UserCog,
  Users,
  UsersRound,
  Webhook,
} from "lucide-react";
import { Fragment, type ReactNode } from "react";
import { NavLink as RouterLink } from "react-router";
import { useText } from "./messages.ts";

const groups = [
  { title: null, links: [["projects", "/projects", FolderOpen]] },
  {
    title: "administration",
    links: [
      ["health", "/admin/health", HeartPulse],
      ["security", "/admin/security", ShieldCheck],
      ["policies", "/admin/policies", Scale],
      ["users", "/admin/users", Users],
      ["groups", "/admin/groups", UsersRound],
      ["roles", "/admin/roles", UserCog],
      ["robots", "/admin/robots", Bot],
      ["access", "/admin/access", ClipboardCheck],
      ["registries", "/admin/registries", Server],
      ["replication", "/admin/replication", ArrowLeftRight],
      ["quotas", "/admin/quotas", Gauge],
      ["labels", "/admin/labels", Tags],
      ["webhooks", "/admin/webhooks", Webhook],
      ["trash", "/admin/trash", ArchiveRestore],
      ["auditLog", "/admin/audit-log", ScrollText],
      ["authentication", "/admin/authentication", KeyRound],
      ["keys", "/admin/keys", LockKeyhole],
      ["settings", "/admin/settings", Settings],
    ],
  },
  {
    title: "infrastructure",
    links: [
      ["jobs", "/admin/jobs", ListChecks],
      ["gc", "/admin/gc", Trash2],
      ["p2p", "/admin/p2p", Network],
      ["preheat", "/admin/preheat", Flame],
      ["store", "/admin/store", Database],
      ["backups", "/admin/backups", DatabaseBackup],
      ["explorer", "/explorer", Braces],
    ],
  },
] as const;

export function Navigation({ onNavigate }: { onNavigate: () => void }): ReactNode {
  const t = useText();
  return groups.map(({ title, links }) => (
    <Fragment key={title}>
      {title && (
        <Text size="xs" fw={600} c="dimmed" px="sm" mt="md" mb={4}>
          {t(title)}
        </Text>
      )}
      {links.map(([label, to, Icon]) => (
        <NavLink
          key={to}
          component={RouterLink}
          to={to}
          label={t(label)}
          leftSection={<Icon size={17} />}
          onClick={onNavigate}
          bdrs="md"
          py={6}
        />
      ))}
    </Fragment>
  ));
}
