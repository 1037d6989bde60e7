import type { Annotations } from '../../generated/specs.ts'

/**
 * The services of its stack that a service of `shoal up` shares a node with, as in `web,worker`. The label has no
 * `shoal.` prefix, like the other labels that `shoal up` sets.
 */
export const BESIDE_LABEL = 'compose.beside'

/** The names in the label, without the stack's prefix. */
export function besideOf(annotations: Annotations | undefined): readonly string[] {
  return annotations?.labels[BESIDE_LABEL]?.split(',') ?? []
}
