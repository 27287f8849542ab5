import { test } from "node:test";
import { pushImage, startAdminSession } from "../testing/admin-session.ts";

test("an image is blocked, listed and unblocked", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  await pushImage(url, "library/app", "1.0");
  await sampan("block add library/app:1.0", /--reason/, { code: 2 });
  const digest = (await sampan("block add library/app:1.0 --reason CVE-1 -q")).trim();
  await sampan("block list", /^sha256:\w+ +library\/app:1\.0 +admin .* CVE-1$/m);
  await sampan("block remove library/app:2.0", /no block has the name/, { code: 1 });
  await sampan("block remove library/app:1.0", /^removed the block of sha256:/);
  await sampan(
    `block add other.example:5000/app@${digest} --reason again`,
    /^blocked library\/app/,
  );
  await sampan(`block remove ${digest}`);
  await sampan(`block remove ${digest}`, /is not blocked/, { code: 1 });
});
