// At full cost, a password check on a busy machine can outlast the timeout of the server that logs in.

import { join } from "node:path";
import { root } from "./root.ts";

/** The option of Node that makes new password hashes cheap in this tree's `sampan`. */
export const cheapHashes: string = `--require=${join(root, "tools/test-runner/cheap-hashes.cjs")}`;
