// `node --require` this file to make new password hashes cheap. Test processes and most registries
// that they start do. It is CommonJS for the same reason as packages/cli/bin/sampan.cjs.

"use strict";

require("../../packages/registry/dist/access/auth/passwords/scrypt-costs.js").useCheapHashesForTests();

// The bundle has its own copy of the module.
const bundled = `${__dirname}/../../packages/cli/build/bundle/scrypt-costs.js`;
if (/\/cli\/(bin|build)\//.test(process.argv[1]) && require("node:fs").existsSync(bundled)) {
  require(bundled).useCheapHashesForTests();
}
