// The ID of the service safe point by which a Sampan client retains versions for its GC life time.

export function collectorServiceId(lifeTimeMs: number): string {
  return `sampan-gc-${Math.ceil(lifeTimeMs / 1_000)}s`;
}

/** Returns null if the ID is that of another kind of service. */
export function collectorLifeTimeMs(serviceId: string): number | null {
  const seconds = /^sampan-gc-(\d+)s$/.exec(serviceId)?.[1];
  return seconds === undefined ? null : Number(seconds) * 1_000;
}
