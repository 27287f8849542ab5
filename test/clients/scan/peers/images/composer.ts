// A PHP application's vendor/ directory, without a lock file. Composer installs it offline, from path
// repositories that hold the code of Debian's packages at their upstream versions.

import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../../harness/command.ts";
import type { Recipe } from "./recipe.ts";

/** Composer's name for each Debian package. */
const libraries = {
  "libphp-phpmailer": "phpmailer/phpmailer",
  "php-dompdf": "dompdf/dompdf",
  "php-guzzlehttp-guzzle": "guzzlehttp/guzzle",
  "php-guzzlehttp-psr7": "guzzlehttp/psr7",
  "php-monolog": "monolog/monolog",
  "php-phpseclib3": "phpseclib/phpseclib",
  "php-psr-log": "psr/log",
  "php-symfony-http-foundation": "symfony/http-foundation",
  "php-symfony-security-http": "symfony/security-http",
  "php-symfony-yaml": "symfony/yaml",
  "php-twig": "twig/twig",
  smarty4: "smarty/smarty",
};

export const composer: Recipe = {
  name: "composer",
  inputs: libraries,
  hasFindings: true,
  async fill({ root, work }) {
    await run("apt-get", ["download", ...Object.keys(libraries)], { directory: work });
    const files = await readdir(work);
    const require: Record<string, string> = {};
    for (const [debianName, name] of Object.entries(libraries)) {
      const file = files.find((each) => each.startsWith(`${debianName}_`)) ?? debianName;
      const version = /_(?:\d+%3a)?([\d.]+)/.exec(file)?.[1] ?? "";
      const folder = join(work, "packages", debianName);
      await mkdir(folder, { recursive: true });
      await run("dpkg-deb", ["--extract", join(work, file), folder]);
      await writeFile(join(folder, "composer.json"), JSON.stringify({ name, version }));
      require[name] = version;
    }
    const directory = join(root, "var/www/html");
    await mkdir(directory, { recursive: true });
    const local = { type: "path", url: join(work, "packages/*"), options: { symlink: false } };
    const manifest = { require, repositories: [local, { packagist: false }] };
    await writeFile(join(directory, "composer.json"), JSON.stringify(manifest));
    const environment = {
      COMPOSER_ALLOW_SUPERUSER: "1",
      COMPOSER_DISABLE_NETWORK: "1",
      COMPOSER_HOME: work,
    };
    await run("composer", ["update", "--no-interaction", "--no-audit"], { directory, environment });
    await rm(join(directory, "composer.lock"));
  },
};
