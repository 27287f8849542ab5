// At full cost, a password check on a busy machine can outlast the timeout of the server that logs in.

import { join } from "node:path";
import { root } from "./root.ts";

export const cheapHashesFile: string = join(root, "tools/test-runner/cheap-hashes.cjs");

/** The option of Node that makes new password hashes cheap in this tree's `sampan`. */
export const cheapHashes: string = `--require=${cheapHashesFile}`;
