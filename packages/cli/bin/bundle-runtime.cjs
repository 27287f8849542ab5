// Prepares a process or a thread to run the bundle. Each chunk loads this first, for its `require`.

"use strict";

const { bundleDirectory } = require("./compiled.cjs");

require("./stack-traces.cjs").translateStackTraces(bundleDirectory);

module.exports = require("./chunk-archive.cjs").createChunkRequire(bundleDirectory);
