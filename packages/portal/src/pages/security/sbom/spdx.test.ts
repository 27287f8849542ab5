import assert from "node:assert/strict";
import { test } from "node:test";
import { packagesOf } from "./spdx.ts";

test("a package has its supplier, checksum, guesses and owner, and its licence as text", () => {
  const contains = (spdxElementId: string, relatedSpdxElement: string) => ({
    spdxElementId,
    relationshipType: "CONTAINS",
    relatedSpdxElement,
  });
  const [deb, jar] = packagesOf({
    packages: [
      { SPDXID: "image", name: "app", primaryPackagePurpose: "CONTAINER" },
      { SPDXID: "deb", name: "libb-java", supplier: "Person: Team (a@example.org)", checksums: 7 },
      {
        SPDXID: "jar",
        name: "a:b",
        supplier: "NOASSERTION",
        licenseDeclared: "MIT AND LicenseRef-BSD-1",
        checksums: [{ algorithm: "SHA1", checksumValue: "ab" }],
        comment: "Listed in /b.jar\nGuessed: name, version",
      },
    ],
    hasExtractedLicensingInfos: [{ licenseId: "LicenseRef-BSD-1", name: "BSD" }],
    relationships: [contains("deb", "jar"), contains("image", "jar"), contains("image", "deb")],
  });
  assert.deepEqual([deb?.supplier, deb?.owner, deb?.guessed], ["Team (a@example.org)", "", []]);
  assert.deepEqual(
    [jar?.supplier, jar?.license, jar?.checksum, jar?.guessed, jar?.owner],
    ["", "MIT AND BSD", "sha1:ab", ["name", "version"], "libb-java"],
  );
});
