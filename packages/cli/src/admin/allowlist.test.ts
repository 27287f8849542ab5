// `sampan allowlist import` and `sampan scan affected --package` against a real server.

import { equal, match } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

test("an imported entry keeps its expiry, and a refused file changes nothing", async (context) => {
  const directory = await createDirectory(context);
  const settings = { SAMPAN_ADMIN_PASSWORD: password, SAMPAN_ADVISORY_FEED: "off" };
  const { url } = await up(context, join(directory, "data"), settings);
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  const file = join(directory, "ignored");
  const sampan = async (line: string, expected: RegExp, code = 0): Promise<void> => {
    const words = line.split(" ").map((word) => (word === "FILE" ? file : word));
    const ran = await run(words, { environment });
    equal(ran.code, code, `${line}: ${ran.err}`);
    match(ran.out + ran.err, expected, line);
  };
  const text = "\ufeffCVE-2024-1 exp:2099-01-02\r\nCVE-2024-2 exp:2001-01-01\r\nDS002\r\n";
  await writeFile(file, Buffer.from(text, "utf16le"));
  const listed = /\nCVE-2024-3\nCVE-2024-1 exp:2099-01-02\nCVE-2024-2 exp:2001-01-01 # expired\n$/;
  for (const scope of ["", " --project library"]) {
    await sampan(`allowlist import FILE${scope}`, /2 ids.*not vulnerabilities: DS002/s);
    await sampan(`allowlist add CVE-2024-3${scope}`, /3 ids/);
    await sampan(`allowlist show${scope}`, listed);
  }
  await writeFile(
    file,
    "vulnerabilities:\n  - id: CVE-2024-4\n  - id: CVE-2024-5\n    paths: [a]\n",
  );
  await sampan("allowlist import FILE", /line 3: CVE-2024-5 is limited to paths/, 2);
  await sampan("allowlist show", listed);
  await sampan("allowlist remove cve-2024-1", /2 ids/);
  await sampan("allowlist add CVE-2024-2", /has expired; pass --until/, 2);
  await sampan("allowlist add CVE-2024-2 --until 2099-03-04T00:00:00Z", /replaced/);
  await sampan("allowlist add CVE-2024-2 --reason unused", /2 ids/);
  await sampan("allowlist show", /\nCVE-2024-2 exp:2099-03-04 # unused\n/);

  await sampan("scan affected --package xz-utils --versions <5.6.2", /searched 0 of 0 images/);
  await sampan("scan affected --package xz-utils --versions latest", /invalid version range/, 1);
  await sampan("scan affected log4j-core", /use --package/, 2);
});
