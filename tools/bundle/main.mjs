// Bundles the compiled command line, unless the bundle is current. `npm run build` runs this.

import { isBundleCurrent } from "../../packages/cli/bin/compiled.cjs";

if (!isBundleCurrent()) await (await import("./build.mjs")).buildBundle();
