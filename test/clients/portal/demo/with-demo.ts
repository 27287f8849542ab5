// Runs a script against the demo in a temporary directory.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DemoOptions } from "./demo.ts";

/** Stops the servers and deletes their data when `use` ends. */
export async function withDemoFolder(
  use: (place: Pick<DemoOptions, "folder" | "atEnd">) => Promise<void>,
): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-demo-"));
  const stops: (() => Promise<void>)[] = [];
  try {
    await use({ folder, atEnd: (stop) => stops.push(stop) });
  } finally {
    await Promise.allSettled(stops.map((stop) => stop()));
    await rm(folder, { recursive: true, force: true });
  }
}
