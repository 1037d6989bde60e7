import type { TaskSpec } from './specs.ts'

/** The images that a task needs on its node: its own, and those that it mounts. */
export function imagesOfTask(spec: TaskSpec | undefined): readonly string[] {
  const { image = '', mounts = [] } = spec?.container ?? {}
  const mounted = mounts.flatMap(({ type, source }) => (type === 'image' ? source : []))
  return [...new Set([image, ...mounted])].filter(name => name !== '')
}
