// The URLs of Harbor's portal, which bookmarks and links still use after a move.

import type { RouteObject } from "react-router";

export const harborRoutes: RouteObject[] = ["harbor/*", "account/sign-in"].map((path) => ({
  path,
  lazy: async () => ({ Component: (await import("./redirect.tsx")).HarborRedirect }),
}));
