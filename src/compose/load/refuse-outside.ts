import type { KeyPath } from '../model.ts'
import { Faults } from './faults.ts'
import type { FileSource } from './keys/file-keys.ts'
import type { Places } from './keys/places.ts'

/**
 * Refuses the keys that refer to files or variables outside a text that was sent to a daemon.
 * @throws ShoalError `bad-stack-file` with position and key
 */
export function refuseExternalReferences(source: FileSource, places: Places): void {
  const faults = new Faults()
  const refuse = (path: KeyPath, remedy: string): void =>
    faults.add(places.find(source, path), path, `is not possible in a file that is sent as text: ${remedy}`)
  if (source.include !== undefined) refuse(['include'], 'copy the included services into this file')
  for (const [name, service] of Object.entries(source.services ?? {})) {
    const path = ['services', name]
    if (service.extends !== undefined) refuse([...path, 'extends'], 'copy the keys, or use a YAML anchor')
    if (service.env_file !== undefined) refuse([...path, 'env_file'], 'write the variables under "environment"')
    if (service.label_file !== undefined) refuse([...path, 'label_file'], 'write the labels under "labels"')
    if (service.build !== undefined)
      refuse([...path, 'build'], 'build and push the image first, and name it as "image"')
    for (const [at, option] of (service.security_opt ?? []).entries())
      if (/^seccomp[=:](?!unconfined$|builtin$|\{)/.test(option))
        refuse([...path, 'security_opt', at], 'write the JSON of the seccomp profile in place of its path')
    for (const [at, { type, source: from = '/' }] of (service.volumes ?? []).entries())
      if (type === 'bind' && !from.startsWith('/')) refuse([...path, 'volumes', at], 'give an absolute path')
  }
  for (const kind of ['secrets', 'configs'] as const) {
    const remedy = `create it first and say "external: true"${kind === 'configs' ? ', or use "content"' : ''}`
    for (const [name, object] of Object.entries(source[kind] ?? {}))
      for (const key of ['file', 'environment', 'x-command'] as const)
        if (key in object) refuse([kind, name, key], remedy)
  }
  faults.throwAny()
}
