import { parseReference, splitRepository } from '../engine/image-reference.ts'
import type { TaskSpec } from '../generated/specs.ts'

/** The images that a task needs on its node: its own, and those that it mounts. */
export function imagesOfTask(spec: TaskSpec | undefined): readonly string[] {
  const { image = '', mounts = [] } = spec?.container ?? {}
  const mounted = mounts.flatMap(({ type, source }) => (type === 'image' ? source : []))
  return [...new Set([image, ...mounted])].filter(name => name !== '')
}

/**
 * The credentials for pulling `image`: the task's, but only if `image` is in the same registry as the task's own image.
 */
export function loginFor(image: string, spec: TaskSpec | undefined): string {
  const { image: taskImage = '', registryAuth = '' } = spec?.container ?? {}
  if (image === taskImage || registryAuth === '') return registryAuth
  const domainOf = (name: string): string => splitRepository(parseReference(name).repository).domain
  try {
    return domainOf(image) === domainOf(taskImage) ? registryAuth : ''
  } catch {
    // An image id has no registry.
    return ''
  }
}

/** Converts the kernel's architecture name, which nodes report, to the name that images use. */
export function normalizeArchitecture(architecture: string): string {
  return architecture === 'x86_64' ? 'amd64' : architecture === 'aarch64' ? 'arm64' : architecture
}
