// The last lines of `npm test`: the skipped tests by cause, the failed files and the counts.

import type { FileResult } from "./run-files.ts";

export function renderSummary(results: readonly FileResult[]): string {
  const lines: string[] = [];
  const skips = results.flatMap((result) => result.skips);
  if (skips.length > 0) {
    const causes = [...new Set(skips)]
      .sort()
      .map((reason) => ({ reason, count: skips.filter((each) => each === reason).length }))
      .sort((a, b) => b.count - a.count);
    lines.push(
      "",
      'Skipped tests by cause (--verbose names them; see "Skipped tests" in CONTRIBUTING.md):',
      ...causes.map(({ reason, count }) => `${String(count).padStart(5)}  ${reason}`),
    );
  }
  const failures = results.filter((result) => result.failed > 0);
  if (failures.length > 0)
    lines.push("", "Failed files:", ...failures.map(({ file }) => `  ${file}`));
  const total = (kind: "passed" | "failed"): number =>
    results.reduce((sum, result) => sum + result[kind], 0);
  lines.push("", `${total("passed")} passed, ${total("failed")} failed, ${skips.length} skipped`);
  return `${lines.join("\n")}\n`;
}
