// Headers that a hostile registry may answer with: each is read or left alone, in little time.

import assert from "node:assert/strict";
import { fuzz, mutateText, pick, randomText } from "../../testing/fuzz.ts";
import { announcedWaitMsMax, parseAnnouncedWait } from "./announced-wait.ts";
import { parseChallenges, parseNextLink } from "./challenge.ts";

const rounds = 10_000;

fuzz({ name: "a challenge is read or ends the list", rounds }, (random) => {
  const sound = 'Bearer realm="https://r.test/token",service="r",scope="a:b:pull", Basic realm="x"';
  const header = random.int(3) === 0 ? randomText(random, 400) : mutateText(random, sound);
  for (const { scheme, parameters } of parseChallenges(header)) {
    assert.match(scheme, /^[^\s",=]+$/);
    for (const name of parameters.keys()) assert.match(name, /^[^\s",=]+$/);
  }
});

fuzz({ name: "a next page is one of the header's targets", rounds }, (random) => {
  const sound = '</v2/a/tags/list?n=1&last=v1>; rel="next", </x>; rel=prev';
  const header = mutateText(random, sound);
  const next = parseNextLink(header);
  if (next !== null) assert.ok(header.includes(`<${next}>`));
});

fuzz({ name: "what repeats itself takes no longer than it is long", rounds: 200 }, (random) => {
  const piece = pick(random, ["<", '"', "\\", ",", "Basic ", 'a="', "<>;", ' rel="next"', "= "]);
  const header = piece.repeat(8_000 / piece.length) + mutateText(random, piece);
  parseChallenges(header);
  parseNextLink(header);
});

fuzz({ name: "an announced wait is bounded or absent", rounds }, (random) => {
  const date = "Wed, 25 Nov 2026 03:00:00 GMT";
  const values = ["120", date, "-1", "1e9", "1795575700", '"a";r=0;t=5, "b";r=1;t=9'] as const;
  const header = (name: string) =>
    mutateText(random, name === "date" ? date : pick(random, values));
  const waitMs = parseAnnouncedWait({ status: 429, header });
  if (waitMs !== null)
    assert.ok(Number.isInteger(waitMs) && waitMs >= 0 && waitMs <= announcedWaitMsMax);
});
