// The links in the sidebar, which only system administrators and consoles have. One group is open at a
// time, so that all groups fit on a laptop's screen.

import { NavLink } from "@mantine/core";
import {
  ArchiveRestore,
  ArrowLeftRight,
  Bot,
  Boxes,
  Braces,
  ChevronDown,
  ChevronRight,
  ClipboardCheck,
  Contact,
  Database,
  DatabaseBackup,
  Flame,
  FolderOpen,
  Gauge,
  HeartPulse,
  KeyRound,
  LayoutDashboard,
  ListChecks,
  LockKeyhole,
  type LucideIcon,
  Network,
  Rocket,
  Scale,
  ScrollText,
  Server,
  Settings,
  Share2,
  ShieldCheck,
  Tags,
  Trash2,
  UserCog,
  Users,
  UsersRound,
  Webhook,
  Wrench,
} from "lucide-react";
import { type ReactNode, useId, useState } from "react";
import { Link, useLocation } from "react-router";
import { type ConsolePart, consolePart, remotePd } from "../api/console.ts";
import { useText } from "./messages.ts";

type Label = Parameters<ReturnType<typeof useText>>[0];
type Item = readonly [label: Label, to: string, icon: LucideIcon];

interface Group {
  readonly title: Label;
  readonly icon: LucideIcon;
  readonly items: readonly Item[];
}

const health: Item = ["health", "/admin/health", HeartPulse];
const store: Item = ["store", "/admin/store", Database];
const topItems: readonly Item[] = [
  ["overview", "/admin", LayoutDashboard],
  ["projects", "/projects", FolderOpen],
  health,
];

const partItems: Readonly<Record<ConsolePart, readonly Item[]>> = {
  supernode: [
    ["p2p", "/admin/p2p", Share2],
    ["rollOuts", "/admin/roll-outs", Rocket],
  ],
  store: [store],
};

const groups: readonly Group[] = [
  {
    title: "registryGroup",
    icon: Boxes,
    items: [
      ["security", "/admin/security", ShieldCheck],
      ["policies", "/admin/policies", Scale],
      ["quotas", "/admin/quotas", Gauge],
      ["labels", "/admin/labels", Tags],
      ["registries", "/admin/registries", Server],
      ["replication", "/admin/replication", ArrowLeftRight],
      ["webhooks", "/admin/webhooks", Webhook],
      ["trash", "/admin/trash", ArchiveRestore],
    ],
  },
  {
    title: "swarmGroup",
    icon: Network,
    items: [...partItems.supernode, ["preheat", "/admin/preheat", Flame]],
  },
  { title: "store", icon: Database, items: [store] },
  {
    title: "accessGroup",
    icon: Contact,
    items: [
      ["users", "/admin/users", Users],
      ["groups", "/admin/groups", UsersRound],
      ["roles", "/admin/roles", UserCog],
      ["robots", "/admin/robots", Bot],
      ["access", "/admin/access", ClipboardCheck],
      ["authentication", "/admin/authentication", KeyRound],
    ],
  },
  {
    title: "systemGroup",
    icon: Wrench,
    items: [
      ["jobs", "/admin/jobs", ListChecks],
      ["gc", "/admin/gc", Trash2],
      ["backups", "/admin/backups", DatabaseBackup],
      ["keys", "/admin/keys", LockKeyhole],
      ["auditLog", "/admin/audit-log", ScrollText],
      ["settings", "/admin/settings", Settings],
      ["explorer", "/explorer", Braces],
    ],
  },
];

const allItems = [...topItems, ...groups.flatMap(({ items }) => items)];

/** Returns the path of the item that the page is at or below. Only the history is below the overview. */
function currentPath(pathname: string): string | undefined {
  const page = pathname.replace(/\/$/, "");
  if (page === "/admin/history") return "/admin";
  return allItems
    .map(([, to]) => to)
    .find((to) => page === to || (to !== "/admin" && page.startsWith(`${to}/`)));
}

export function Navigation({ onNavigate }: { onNavigate: () => void }): ReactNode {
  const t = useText();
  const id = useId();
  const current = currentPath(useLocation().pathname);
  const own =
    current === "/projects"
      ? groups[0]
      : groups.find(({ items }) => items.some(([, to]) => to === current));
  // The user's choice of a group lasts until the current item changes.
  const [state, setState] = useState({ current, open: own });
  if (state.current !== current) setState({ current, open: own });

  const link = ([label, to, Icon]: Item, weight?: number): ReactNode => (
    <NavLink
      key={to}
      component={Link}
      to={to}
      aria-current={to === current ? "page" : undefined}
      label={t(label)}
      leftSection={<Icon size={17} />}
      onClick={onNavigate}
      fw={weight}
      bdrs="md"
      py={5}
    />
  );
  if (consolePart !== null) {
    return [...partItems[consolePart], ...(remotePd ? [] : [health])].map((item) => link(item));
  }
  return (
    <>
      <div className="menu-top">{topItems.map((item) => link(item))}</div>
      {groups.map((group) => {
        const { title, icon: Icon, items } = group;
        const [first, ...others] = items;
        if (first !== undefined && others.length === 0) return link(first, 600);
        const isOpen = group === state.open;
        const Chevron = isOpen ? ChevronDown : ChevronRight;
        return (
          <div key={title}>
            <NavLink
              component="button"
              type="button"
              aria-expanded={isOpen}
              aria-controls={id + title}
              label={t(title)}
              leftSection={<Icon size={17} />}
              rightSection={<Chevron size={15} />}
              disableRightSectionRotation
              onClick={() => setState({ current, open: isOpen ? undefined : group })}
              fw={600}
              bdrs="md"
              py={5}
            />
            <div id={id + title} className="menu-group" hidden={!isOpen}>
              {items.map((item) => link(item))}
            </div>
          </div>
        );
      })}
    </>
  );
}
