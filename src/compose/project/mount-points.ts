import { statSync } from 'node:fs'
import { posix } from 'node:path'
import type { ServiceModel } from '../model-service.ts'
import type { TreeEntry } from './local-tree.ts'

/**
 * Adds an empty folder or file for each other mount of the service inside this one, such as a volume for uploads in a
 * folder of pages. The runtime cannot make them in a read-only mount.
 */
export function withMountPoints(
  entries: readonly TreeEntry[],
  target: string,
  service: ServiceModel,
): { readonly entries: readonly TreeEntry[]; readonly added: readonly string[] } {
  const known = new Map(entries.map(entry => [entry.name, entry]))
  const added: string[] = []
  for (const [inner, isFile] of targetsOf(service)) {
    const parts = posix.relative(posix.resolve('/', target), posix.resolve('/', inner)).split('/')
    if (parts[0] === '..' || parts[0] === '') continue
    for (const depth of parts.keys()) {
      const [parent, name] = [parts.slice(0, depth).join('/'), parts.slice(0, depth + 1).join('/')]
      if (known.has(name) || known.get(parent)?.type !== 'directory') continue
      const type = isFile && depth === parts.length - 1 ? 'file' : 'directory'
      known.set(name, { name, type, size: 0, mtimeMs: 0, mode: 0o755, uid: 0, gid: 0 })
      added.push(name)
    }
  }
  return { entries: [...known.values()], added }
}

function targetsOf(service: ServiceModel): readonly (readonly [target: string, isFile: boolean])[] {
  const { volumes = [], tmpfs = [], configs = [], secrets = [] } = service
  return [
    ...volumes.map(({ target = '', source = '', relative }) => {
      const isFile = relative !== undefined && statSync(source, { throwIfNoEntry: false })?.isFile() === true
      return [target, isFile] as const
    }),
    ...tmpfs.map(text => [text.split(':')[0] ?? '', false] as const),
    ...configs.map(({ source = '', target = source }) => [target, true] as const),
    ...secrets.map(({ source = '', target = source }) => [posix.resolve('/run/secrets', target), true] as const),
  ]
}
