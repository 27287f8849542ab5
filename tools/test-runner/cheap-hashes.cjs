// `node --require` this file to make new password hashes cheap. Test processes and the registries of
// the client suites do. It is CommonJS for the same reason as packages/cli/bin/sampan.cjs.

"use strict";

require("../../packages/registry/dist/auth/passwords/scrypt-costs.js").useCheapHashesForTests();
