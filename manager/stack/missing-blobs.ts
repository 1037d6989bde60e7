import type { StackContent } from '../../src/api/generated/stacks.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'

/**
 * Reports missing secrets and configs by name. A stack sends no ids, so the later error would be "malformed reference".
 * @throws ShoalError `invalid-spec`
 */
export function refuseMissingBlobs(view: StoreView, content: StackContent): void {
  const exists = (kind: 'secret' | 'config', name: string): boolean =>
    view.findByName(kind, name) !== undefined ||
    content[`${kind}s`].some(spec => nameOf({ spec }).toLowerCase() === name.toLowerCase())
  for (const spec of content.services) {
    const { secrets = [], configs = [] } = spec.task?.container ?? {}
    const references = [
      ...secrets.map(({ secretId, secretName }) => ['secret', secretId, secretName] as const),
      ...configs.map(({ configId, configName }) => ['config', configId, configName] as const),
    ]
    for (const [kind, id, name] of references)
      if (id === '' && !exists(kind, name)) throw invalidSpec(`service ${nameOf({ spec })}: ${kind} not found: ${name}`)
  }
}
