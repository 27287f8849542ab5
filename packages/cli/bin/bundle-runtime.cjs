// Prepares a process or a thread to run the bundle. Each entry point of the bundle loads this first.

"use strict";

const { bundleDirectory } = require("./compiled.cjs");

require("./stack-traces.cjs").translateStackTraces(bundleDirectory);
