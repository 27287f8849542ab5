// The portal's entry point: sets up the theme, the query cache and the router.

import "@mantine/core/styles.css";
import "@mantine/notifications/styles.css";
import "./shell/global.css";
import { MantineProvider } from "@mantine/core";
import { Notifications } from "@mantine/notifications";
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createBrowserRouter } from "react-router";
import { RouterProvider } from "react-router/dom";
import { queryClient } from "./api/queries.ts";
import { routes } from "./routes.tsx";
import { sessionQuery } from "./shell/guards.tsx";
import { cssVariables, theme } from "./shell/theme.ts";

// Mantine and its scroll lock add <style> elements, which the Content-Security-Policy allows only
// with this nonce. The scroll lock reads it from webpack's global.
const nonce = document.querySelector<HTMLMetaElement>('meta[name="style-nonce"]')?.content ?? "";
Object.assign(globalThis, { __webpack_nonce__: nonce });

// The session loads while the router is still loading the first page's script.
void queryClient.prefetchQuery(sessionQuery);

createRoot(document.getElementById("root") ?? document.body).render(
  <StrictMode>
    <MantineProvider
      theme={theme}
      cssVariablesResolver={cssVariables}
      defaultColorScheme="auto"
      getStyleNonce={() => nonce}
    >
      <QueryClientProvider client={queryClient}>
        <Notifications notificationMaxHeight="80vh" />
        {/* During a transition, a control still has the old URL's value and ignores a click on that value. */}
        <RouterProvider router={createBrowserRouter(routes)} useTransitions={false} />
      </QueryClientProvider>
    </MantineProvider>
  </StrictMode>,
);
