// The messages between `convertLayer` and its worker thread. The worker requests each chunk of the
// source and waits until its output is taken, so the slowest of the three sets the pace.

import type { LayerConversion } from "./conversion.ts";
import type { EstargzTask } from "./estargz.ts";

export type ToWorker =
  | { readonly type: "convert"; readonly task: EstargzTask }
  /** `bytes` is empty at the end of the layer. */
  | { readonly type: "chunk"; readonly bytes: Uint8Array }
  | { readonly type: "written" };

export type FromWorker =
  | { readonly type: "read" }
  | { readonly type: "write"; readonly bytes: Uint8Array }
  | { readonly type: "done"; readonly conversion: LayerConversion }
  | { readonly type: "invalid"; readonly message: string }
  | { readonly type: "failed"; readonly code: string; readonly message: string };
