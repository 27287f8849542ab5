// Sends a request of the explorer, and reads a bounded part of the response.

import { fetchApi } from "../../api/client.ts";
import type { Call } from "./operations.ts";

export interface Outcome {
  readonly status: number;
  readonly headers: string;
  readonly text: string;
  readonly note?: "partial" | "binary";
}

const bodyCharsMax = 256 * 1024;
/** An event stream never ends. */
const bodyMsMax = 5_000;

export async function tryCall({ method, url, body }: Call): Promise<Outcome> {
  const ended = new AbortController();
  const type = body === undefined ? undefined : { "Content-Type": "application/json" };
  const response = await fetchApi(url, { method, body, headers: type, signal: ended.signal });
  const shown = [...response.headers].filter(([name]) => !name.includes("csrf"));
  const head = {
    status: response.status,
    headers: shown.map((pair) => pair.join(": ")).join("\n"),
  };
  const timer = setTimeout(() => ended.abort(), bodyMsMax);
  try {
    if (/octet-stream|zip/.test(response.headers.get("Content-Type") ?? ""))
      return { ...head, text: "", note: "binary" };
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (text.length <= bodyCharsMax) {
      const chunk = await reader?.read().catch(() => null);
      if (chunk === null) break;
      if (chunk === undefined || chunk.done) return { ...head, text: indented(text) };
      text += chunk.value;
    }
    return { ...head, text: text.slice(0, bodyCharsMax), note: "partial" };
  } finally {
    clearTimeout(timer);
    ended.abort();
  }
}

function indented(text: string): string {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
}
