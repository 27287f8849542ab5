// The header and tabs of the administrators' security pages.

import type { ReactNode } from "react";
import { Outlet, useLocation } from "react-router";
import { PageHeader } from "../../../components/page.tsx";
import { TabLinks } from "../../../components/tab-links.tsx";
import { useAdminText } from "../admin-messages.ts";

const tabs = [
  "overview",
  "vulnerabilities",
  "running",
  "scanning",
  "scanners",
  "allowlist",
  "signers",
  "blocks",
] as const;

export function SecurityLayout(): ReactNode {
  const t = useAdminText();
  const active = useLocation().pathname.split("/")[3] || "overview";
  return (
    <>
      <PageHeader title={t("title")} description={t("hint")} />
      <TabLinks
        label={t("title")}
        tabs={tabs.map((tab) => ({
          label: t(tab),
          to: tab === "overview" ? "/admin/security" : `/admin/security/${tab}`,
          isActive: tab === active,
        }))}
      />
      <Outlet />
    </>
  );
}
