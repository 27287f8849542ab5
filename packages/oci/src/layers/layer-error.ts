// The error for a layer that is invalid or exceeds a limit.

/** Reading the same layer again fails in the same way. */
export class LayerError extends Error {
  override readonly name = "LayerError";
}

export function damaged(cause: string): LayerError {
  return new LayerError(`the layer is truncated or damaged: ${cause}`);
}
