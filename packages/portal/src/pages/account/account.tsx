// The header and tabs of the user's own account. The tabs get the user as their outlet context.

import { Badge } from "@mantine/core";
import { UserRound } from "lucide-react";
import type { ReactNode } from "react";
import { Outlet, useMatch } from "react-router";
import { useSession } from "../../api/session.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { TabLinks } from "../../components/tab-links.tsx";
import { useText } from "./messages.ts";

export function AccountPage(): ReactNode {
  const t = useText();
  const { user, isAdmin } = useSession();
  const isTokens = useMatch("/account/tokens") !== null;
  if (user === null) return <EmptyState icon={UserRound} title={t("noAccounts")} />;
  return (
    <>
      <PageHeader
        title={t("account")}
        description={t("signedInAs", { name: user.username })}
        badges={isAdmin && <Badge>{t("administrator")}</Badge>}
      />
      <TabLinks
        label={t("account")}
        tabs={[
          { label: t("profile"), to: "/account", isActive: !isTokens },
          { label: t("tokens"), to: "/account/tokens", isActive: isTokens },
        ]}
      />
      <Outlet context={user} />
    </>
  );
}
