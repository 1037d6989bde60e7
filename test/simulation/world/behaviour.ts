/** What a simulated container does. Its image's name says it, so a story reads without a legend: `crashes-2s:7`. */
export type Behaviour =
  /**
   * Serves until it is stopped. A `slow` image takes long to become healthy, one that `imports` works on its data
   * meanwhile, one that `hangs` does so at a restart, and a `lingering` one takes long to stop.
   */
  | { readonly kind: 'app' }
  /** Exits after some time, with status 1 or 0. */
  | { readonly kind: 'crashes' | 'exits'; readonly afterMs: number }
  /** Fails its health check, never finishes it, cannot be pulled, or answers every request with 500. */
  | { readonly kind: 'unhealthy' | 'stuck' | 'missing' | 'errors' }
  /** Fails its health check and does nothing, or passes it and accepts no connections from outside. */
  | { readonly kind: 'idles' | 'unreachable' }

const NAMED_KINDS = ['unhealthy', 'stuck', 'missing', 'errors', 'idles', 'unreachable'] as const

export function behaviourOf(image: string): Behaviour {
  // The tags that image updates follow have one form, so only the digest can tell a bad build.
  if (image.includes('@sha256:bad')) return { kind: 'crashes', afterMs: 2_000 }
  const [, ending, seconds] = /\b(crashes|exits)-(\d+)s\b/.exec(image) ?? []
  if (ending === 'crashes' || ending === 'exits') return { kind: ending, afterMs: Number(seconds) * 1000 }
  return { kind: NAMED_KINDS.find(kind => image.includes(kind)) ?? 'app' }
}

export function isGoodImage(image: string): boolean {
  return behaviourOf(image).kind === 'app'
}

/** Whether no task of the image can last for the monitor period. */
export function cannotServe(image: string, monitorMs: number): boolean {
  const behaviour = behaviourOf(image)
  return 'afterMs' in behaviour ? behaviour.afterMs < monitorMs : !['app', 'errors'].includes(behaviour.kind)
}
