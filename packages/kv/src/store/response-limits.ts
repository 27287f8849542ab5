// Limits on what a read may find. They apply to the result, not to the limit in the request, because
// programs ask for "all" with the largest u32. A read that finds more fails: clients take a page that
// is shorter than their limit for the end of the region, and would skip the rest.

export interface ResponseLimits {
  /** The size of the encoded response. It does not limit the number of rows in any other way. */
  readonly bytesMax: number;
  /** The same for a raw batch get or a pessimistic lock, which only the store's memory limits. */
  readonly valuesBytesMax?: number;
  /** See `Call.mayHold`. */
  readonly mayHold?: ((bytes: number) => boolean) | undefined;
}

export const responseLimitsDefault: ResponseLimits = { bytesMax: 256 * 1024 * 1024 };

export function withinMemory(limits: ResponseLimits, memoryBytes: number): ResponseLimits {
  return {
    valuesBytesMax: memoryBytes,
    ...limits,
    bytesMax: Math.min(limits.bytesMax, memoryBytes),
  };
}

export function isWithinLimits(bytes: number, { bytesMax, mayHold }: ResponseLimits): boolean {
  return bytes <= bytesMax && mayHold?.(bytes) !== false;
}

export function tooLargeReason({ bytesMax }: ResponseLimits): string {
  const limit = `the limit is ${bytesMax} bytes from one region`;
  return `the response is too large: ${limit}; request fewer keys`;
}
