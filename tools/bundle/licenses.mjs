// Collects the licences of the bundled libraries, in the format of the portal's licenses.txt.

import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

/** @param {readonly string[]} modules The paths of the bundled modules. */
export function licenseTexts(modules) {
  const folders = modules.flatMap(
    (path) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path.replaceAll(sep, "/")) ?? [],
  );
  const sections = new Set([...new Set(folders)].map(section).sort());
  return `# Licenses\n\nThe bundle contains these libraries.\n\n${[...sections].join("\n")}`;
}

/** @param {string} folder */
function section(folder) {
  const read = (/** @type {string} */ name) => readFileSync(join(folder, name), "utf8").trim();
  const { name, version, license, author } = JSON.parse(read("package.json"));
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|copying|copyright|notice)/i.test(file))
    .map(read);
  if (texts.length === 0) {
    const holder = author?.name || author || "its contributors";
    texts.push(`Copyright ${holder}. See https://spdx.org/licenses/${license}.html`);
  }
  return `## ${name} - ${version} (${license})\n\n${texts.join("\n\n")}\n`;
}
