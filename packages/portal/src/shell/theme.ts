// The portal's colours, type and component defaults. Text colours meet WCAG AA in both schemes.

import { type CSSVariablesResolver, createTheme, type MantineThemeOverride } from "@mantine/core";
import type { MouseEvent } from "react";

const fontFamily =
  'Inter, system-ui, -apple-system, "Segoe UI", Roboto, "PingFang SC", "Microsoft YaHei", sans-serif';

/** A quick action has ended before the second click of a double click, which would start it again. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail <= 1) return;
  event.preventDefault();
  event.stopPropagation();
}

export const theme: MantineThemeOverride = createTheme({
  primaryColor: "sea",
  primaryShade: 7,
  colors: {
    sea: [
      "#e8f7f9",
      "#d0eef2",
      "#a5dde6",
      "#76cad8",
      "#4fb9cb",
      "#2a9fb5",
      "#148399",
      "#0b6e7f",
      "#095a68",
      "#074753",
    ],
    dark: [
      "#dde3ea",
      "#bcc5d0",
      "#9ba7b5",
      "#7c8897",
      "#36414f",
      "#29333f",
      "#1f2833",
      "#171e27",
      "#11171e",
      "#0c1116",
    ],
  },
  fontFamily,
  defaultRadius: "md",
  cursorType: "pointer",
  respectReducedMotion: true,
  headings: {
    fontFamily,
    fontWeight: "600",
    sizes: { h1: { fontSize: "1.5rem" }, h2: { fontSize: "1.05rem" }, h3: { fontSize: "0.95rem" } },
  },
  components: {
    Anchor: { defaultProps: { inherit: true } },
    Badge: { defaultProps: { variant: "light", radius: "sm", tt: "none", fw: 600 } },
    Button: { defaultProps: { onClickCapture: ignoreRepeatedClick } },
    Table: {
      defaultProps: { highlightOnHover: true, verticalSpacing: "xs", horizontalSpacing: "md" },
    },
    Menu: { defaultProps: { shadow: "md", withInitialFocusPlaceholder: false } },
    MenuItem: { defaultProps: { onClickCapture: ignoreRepeatedClick } },
  },
});

/** Mantine's text colours on light badges and alerts have too little contrast. */
const textOnLight = {
  red: "#b01e1e",
  orange: "#a33b00",
  yellow: "#7d5400",
  green: "#1b6a2e",
  blue: "#155a9c",
};

export const cssVariables: CSSVariablesResolver = () => ({
  variables: {},
  light: {
    "--portal-page": "#f6f8fa",
    "--mantine-color-text": "#1b2430",
    "--mantine-color-dimmed": "#59636e",
    "--mantine-color-placeholder": "#68727d",
    "--mantine-color-error": textOnLight.red,
    ...Object.fromEntries(
      Object.entries(textOnLight).flatMap(([name, color]) => [
        [`--mantine-color-${name}-light-color`, color],
        [`--mantine-color-${name}-text`, color],
      ]),
    ),
  },
  dark: {
    "--portal-page": "var(--mantine-color-dark-8)",
    "--mantine-color-placeholder": "var(--mantine-color-dark-2)",
    "--mantine-color-error": "var(--mantine-color-red-4)",
  },
});
