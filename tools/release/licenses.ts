// Collects the licences of the archive's components in licenses/.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { filesBelow } from "./files.ts";
import type { Release } from "./release.ts";
import { platform, shippedVersions, type Toolchain } from "./toolchain.ts";

const introduction = `Sampan's licence is ../LICENSE. Each npm library has its licence in its folder in
../lib/sampan/node_modules, or in npm.txt. Those of the portal are in portal.txt.
`;

const nativeIntroduction = `The native components are conda-forge's builds.
Their recipes, which name the source code, are at https://github.com/conda-forge.
SQLite is in the public domain; the other licences are in this folder.
The source of libgcc and libstdcxx is at https://ftp.gnu.org/gnu/gcc/gcc-${shippedVersions["libgcc"]}/.
`;

export function stageLicenses(
  { root, staged, components }: Pick<Release, "root" | "staged" | "components">,
  { prefix }: Toolchain,
): void {
  const gcc = [
    join(prefix, "licenses", `binutils_impl_${platform}`, "COPYING3"),
    join(prefix, "share", "licenses", "gcc-libs", "RUNTIME.LIBRARY.EXCEPTION"),
  ];
  const notPackaged: Record<string, string[]> = {
    libgcc: gcc,
    libstdcxx: gcc,
    rocksdb: [join(root, "tools", "release", "archive-files", "LICENSE.leveldb")],
  };
  for (const { name } of components) {
    const packaged = join(prefix, "licenses", name);
    const texts = [
      ...(existsSync(packaged) ? filesBelow(packaged) : []),
      ...(notPackaged[name] ?? []),
    ];
    if (texts.length === 0 && name !== "libsqlite") throw new Error(`${name} has no licence file`);
    for (const text of texts) cpSync(text, join(staged, "licenses", name, basename(text)));
  }
  const rows = components.map(({ name, version, license }) => `${name} ${version}: ${license}\n`);
  stageProgramLicenses({ root, staged }, `${nativeIntroduction}\n${rows.join("")}`);
}

/** `native` says where the licences of Node, RocksDB and their libraries are. */
export function stageProgramLicenses(
  { root, staged }: Pick<Release, "root" | "staged">,
  native: string,
): void {
  mkdirSync(join(staged, "licenses"), { recursive: true });
  const standard = readFileSync(
    join(root, "tools/release/archive-files/standard-licenses.txt"),
    "utf8",
  );
  const libraries = librariesWithoutText(staged).join("\n");
  writeFileSync(join(staged, "licenses", "npm.txt"), standard.replace("@LIBRARIES@", libraries));
  writeFileSync(join(staged, "licenses", "README"), `${introduction}\n${native}`);
  cpSync(
    join(root, "packages/portal/build/assets/licenses.txt"),
    join(staged, "licenses/portal.txt"),
  );
  cpSync(join(root, "LICENSE"), join(staged, "LICENSE"));
}

/** Returns a line with the licence and the author of each such npm library. */
function librariesWithoutText(staged: string): string[] {
  return filesBelow(join(staged, "lib", "sampan", "node_modules"))
    .filter((file) => /\/node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/.test(file))
    .filter((file) => !readdirSync(dirname(file)).some((name) => /licen[cs]e|copying/i.test(name)))
    .map((file) => {
      const { name, version, license, author } = JSON.parse(readFileSync(file, "utf8"));
      return `${name} ${version}: ${license}, by ${author?.name || author || "its contributors"}`;
    });
}
