import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { PackageType } from "../model.ts";
import { needsSharedData, sharedPath } from "../testing/shared-data.ts";
import { compareVersions, isOrderable } from "./index.ts";

const ascending: [PackageType, string][] = [
  ["deb", "1.0~rc1 1.0 1.0-1~deb12u1 1.0-1 1.0-1+deb12u2 1.0-1+deb12u10 1.0a 1.0+dfsg 1:0.1"],
  ["rpm", "1.0~rc1-1 1.0-1.el9 1.0-1.el9_3 1.0-10.el9 1.0^git1-1 1.0a-1 1.0.1-1 1:0.1-1"],
  ["apk", "1.0_alpha 1.0_rc2 1.0 1.0-r2 1.0-r10 1.0_p1 1.0a 1.01 1.1 1.10"],
  ["npm", "1.0.0-2 1.0.0-10 1.0.0-a 1.0.0-a.1 1.0.0 1.2.0 1.10.0 99999999999999999999.0.0"],
  ["golang", "v0.0.0-20200101000000-abcdef v0.0.0-20210101000000-abcdef v0.3.5 2.0.0+incompatible"],
  ["pypi", "0.1-bulbasaur 1.0.dev1 1.0a1 1.0rc1 1.0 1.0.post1 1.10 1!0.1"],
  ["maven", "1-alpha1 1-M2 1-RC1 1-SNAPSHOT 1.Final 1-sp1 1-1 1.1 1.10"],
  ["gem", "1.0.a 1.0.rc1 1.0 1.0.1 1.10"],
  ["composer", "1.0-dev 1.0-alpha1 1.0-RC1 v1.0 1.0-p1 1.10"],
  ["nuget", "1.0.0-ALPHA 1.0.0-beta 1.0.0-RC 1.0 1.0.0.1"],
  ["bitnami", "7.2.4-rc1 7.2.4-rc1-2 7.2.4-0 7.2.4-2 7.2.4-2-1 7.2.4-10 7.2.10"],
  ["generic", "3.2.2-preview1 3.2.2rc1 3.2.2 3.2.2p53 3.2.2p100 3.2.2.1 3.10"],
];

for (const [type, list] of ascending) {
  test(`${type} versions sort in their ecosystem's order`, () => {
    const versions = list.split(" ");
    for (const [i, a] of versions.entries()) {
      for (const [j, b] of versions.entries()) {
        assert.ok(Math.sign(compareVersions(type, a, b)) === Math.sign(i - j), `${a} and ${b}`);
      }
    }
  });
}

test("commit hashes, branch names and very long texts have no order", () => {
  assert.equal(isOrderable("golang", "(devel)"), false);
  assert.equal(isOrderable("composer", "dev-main"), false);
  assert.equal(isOrderable("npm", `1${"a".repeat(39)}`), false);
  assert.equal(isOrderable("deb", "1".repeat(300)), false);
  assert.equal(isOrderable("maven", "r09"), true);
});

const vectorTypes: Record<string, PackageType> = {
  alpine: "apk",
  debian: "deb",
  maven: "maven",
  nuget: "nuget",
  packagist: "composer",
  pypi: "pypi",
  redhat: "rpm",
  rubygems: "gem",
  semver: "npm",
};

for (const [name, type] of Object.entries(vectorTypes)) {
  test(`osv-scalibr's ${name} version vectors pass`, needsSharedData("versions"), () => {
    const lines = readdirSync(sharedPath("versions"))
      .filter((file) => file.startsWith(`${name}-`))
      .flatMap((file) => readFileSync(sharedPath(`versions/${file}`), "utf8").split("\n"))
      .filter((line) => line.trim() !== "" && !/^(?:#|\/\/)/.test(line));
    assert.ok(lines.length > 30);
    const wrong = lines.filter((line) => {
      const [, a = "", sign, b = ""] = /^(.*?) ([<=>]) (.*)$/.exec(line) ?? [];
      return "<=>"[Math.sign(compareVersions(type, a, b)) + 1] !== sign;
    });
    assert.deepEqual(wrong, []);
  });
}
