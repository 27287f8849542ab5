import assert from "node:assert/strict";
import { test } from "node:test";
import type { ManifestOf } from "../../content/index.ts";
import { scoreOf } from "./excerpts.ts";
import { pageByScore } from "./score-page.ts";
import { finding } from "./testing/scanned.ts";

test("every page is the slice of all matches sorted by score, however deep it lies", async () => {
  const scores = [10, 9.8, 7.5, 5, 0, null];
  const images = Array.from({ length: 120 }, (_, index) => ({
    image: { repository: "library/app", digest: `sha256:${index}` } as ManifestOf,
    projectId: 1,
    findings: scores
      .map((score, at) =>
        Array.from({ length: (index * 7 + at * at) % (2 + 5 * at) }, (_, n) =>
          finding(`CVE-${at}-${n}`, "Low", score),
        ),
      )
      .filter((group) => group.length > 0),
  }));
  const all = images
    .flatMap(({ findings, ...rest }) => findings.flat().map((it) => ({ ...rest, finding: it })))
    .sort((a, b) => scoreOf(b.finding) - scoreOf(a.finding));
  assert.ok(all.length > 3_000);
  async function* search() {
    yield* images;
  }
  for (const limit of [15, 100]) {
    for (let skip = 0; skip < all.length + 2 * limit; skip += limit) {
      const expected = { items: all.slice(skip, skip + limit), total: all.length };
      assert.deepEqual(await pageByScore(search, { skip, limit }), expected, `${skip}+${limit}`);
    }
  }
});
