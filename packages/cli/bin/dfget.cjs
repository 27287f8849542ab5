#!/usr/bin/env node
// Starts `dfget`. The command line recognizes it by this file's name, so resolve any link to it.

"use strict";

process.argv[1] = __filename;
require("./sampan.cjs");
