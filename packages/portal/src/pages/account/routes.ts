// Sign-in, and the user's own account.

import type { RouteObject } from "react-router";

export const signInRoutes: RouteObject[] = [
  {
    path: "sign-in",
    lazy: async () => ({ Component: (await import("./sign-in.tsx")).SignInPage }),
  },
  {
    path: "oidc-onboard",
    lazy: async () => ({ Component: (await import("./onboard.tsx")).OnboardPage }),
  },
];

export const accountRoutes: RouteObject[] = [
  {
    path: "account",
    lazy: async () => ({ Component: (await import("./account.tsx")).AccountPage }),
    children: [
      {
        index: true,
        lazy: async () => ({ Component: (await import("./profile.tsx")).ProfilePage }),
      },
      {
        path: "tokens",
        lazy: async () => ({ Component: (await import("./tokens.tsx")).TokensPage }),
      },
    ],
  },
];
