// The heat map's colour scales. Lightness changes steadily along each, for colour-blind readers.

export type Scheme = "light" | "dark";

/** From no traffic to the most, evenly spaced. The coldest is close to the page's background. */
const stops: Record<Scheme, readonly string[]> = {
  light: ["#f1f5f8", "#fde49a", "#f99b45", "#d63a3a", "#5e0f4f"],
  dark: ["#0c1116", "#46206e", "#b0365f", "#f47d2a", "#fbf3a0"],
};

/** The scale is a square root, so that a range with a twentieth of the peak is still visible. */
export function heatColor(scheme: Scheme, value: number, highest: number): string {
  const colors = stops[scheme];
  const place = Math.sqrt(highest > 0 ? Math.min(value / highest, 1) : 0) * (colors.length - 1);
  const below = Math.min(Math.floor(place), colors.length - 2);
  const channel = (stop: number, at: number) =>
    Number.parseInt(colors[stop]?.slice(at, at + 2) ?? "", 16);
  const mixed = [1, 3, 5].map((at) => {
    const [from, to] = [channel(below, at), channel(below + 1, at)];
    return Math.round(from + (to - from) * (place - below));
  });
  return `rgb(${mixed.join(" ")})`;
}

export function legendGradient(scheme: Scheme): string {
  return `linear-gradient(to right, ${stops[scheme].join(", ")})`;
}

/** The values at the start, the middle and the end of the legend. */
export function legendValues(highest: number): readonly number[] {
  return [0, highest / 4, highest];
}
