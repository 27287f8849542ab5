// The pages shown instead of one that is missing, forbidden or broken.

import { Button } from "@mantine/core";
import { CircleAlert, Compass, Lock } from "lucide-react";
import type { ReactNode } from "react";
import { Link, useRouteError } from "react-router";
import { consolePart, homeLink } from "../api/console.ts";
import { EmptyState } from "../components/states.tsx";
import { useText } from "./messages.ts";

/** A failed `import()` has no error code. These are the messages of the browsers and of Vite. */
const scriptFailure = /dynamically imported module|module script failed|Unable to preload/;

export function NotFoundPage({ title, hint }: { title?: string; hint?: string }): ReactNode {
  const t = useText();
  return (
    <EmptyState icon={Compass} title={title ?? t("notFound")} hint={hint ?? t("notFoundHint")}>
      <Button component={Link} to={homeLink} variant="default">
        {t(consolePart === null ? "toProjects" : "toStart")}
      </Button>
    </EmptyState>
  );
}

export function ForbiddenPage(): ReactNode {
  const t = useText();
  return <EmptyState icon={Lock} title={t("forbidden")} hint={t("forbiddenHint")} />;
}

/** Also shown if a page's script cannot be loaded, because the registry is down or was upgraded. */
export function CrashPage(): ReactNode {
  const t = useText();
  const error = String(useRouteError());
  const hint = scriptFailure.test(error) ? t("scriptFailedHint") : error;
  return (
    <EmptyState icon={CircleAlert} title={t("crashed")} hint={hint}>
      <Button variant="default" onClick={() => location.reload()}>
        {t("reload")}
      </Button>
    </EmptyState>
  );
}
