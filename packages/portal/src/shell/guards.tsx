// Loads the session, and decides who may open a page.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { Navigate, Outlet, ScrollRestoration, useLocation, useNavigate } from "react-router";
import { sessionKey } from "../api/queries.ts";
import { loadSession, SessionContext, useSession } from "../api/session.ts";
import { LeaveGuard } from "../components/leave-guard.tsx";
import { Loaded, LoadingState } from "../components/states.tsx";
import { signInLink } from "../links.ts";
import { useText } from "./messages.ts";
import { ForbiddenPage } from "./status-pages.tsx";

export const sessionQuery = { queryKey: sessionKey, queryFn: loadSession } as const;

export function SessionRoot(): ReactNode {
  const t = useText();
  const session = useQuery({ ...sessionQuery, refetchOnMount: false });
  const navigate = useNavigate();
  const isSignedIn = Boolean(session.data?.user);
  const wasSignedIn = useRef(false);
  const [hasExpired, setExpired] = useState(false);
  // Signing out reloads the page, so a user who disappears here had a session that expired.
  useEffect(() => {
    if (wasSignedIn.current && !isSignedIn && location.pathname !== "/sign-in") {
      void navigate(signInLink(location), { replace: true });
    }
    setExpired(wasSignedIn.current && !isSignedIn);
    wasSignedIn.current = isSignedIn;
  }, [isSignedIn, navigate]);

  if (session.isPending) return <LoadingState slowHint={t("slowStart")} />;
  if (session.data === undefined) return <Loaded query={session}>{() => null}</Loaded>;
  return (
    <SessionContext value={session.data}>
      <Outlet context={hasExpired} />
      <LeaveGuard />
      <ScrollRestoration />
    </SessionContext>
  );
}

export function SignInFirst(): ReactNode {
  return <Navigate to={signInLink(useLocation())} replace />;
}

export function RequireUser(): ReactNode {
  const { user, isAdmin } = useSession();
  return user !== null || isAdmin ? <Outlet /> : <SignInFirst />;
}

export function RequireUserUnlessOpen(): ReactNode {
  const { user, info } = useSession();
  return user !== null || info.sampan_anonymous_access !== false ? <Outlet /> : <SignInFirst />;
}

export function RequireAdmin(): ReactNode {
  return useSession().isAdmin ? <Outlet /> : <ForbiddenPage />;
}
