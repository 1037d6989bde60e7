import type { StackChange } from '../../src/api/generated/stacks.ts'
import { removeBlob } from '../control/blob-commands.ts'
import { removeNetwork } from '../control/network-commands.ts'
import type { ObjectKind, StoreTx } from '../store/object-store.ts'
import { stackChange } from './stack-change.ts'
import { withErrorPrefix } from '../../src/base/errors.ts'
import { nameOf, stackObjects } from '../store/stack-objects.ts'

/**
 * Removes all objects with the stack's label, and its revisions.
 * @throws ShoalError `in-use`, `network-in-use` naming other users of an object; then nothing is removed
 */
export function removeStack(tx: StoreTx, name: string): readonly StackChange[] {
  const { services, networks, secrets, configs } = stackObjects(tx, name)
  const removed: StackChange[] = []
  for (const each of tx.hooks) each.onStackRemove?.(tx, name)
  const removeAll = (
    kind: Exclude<ObjectKind, 'stack' | 'resource'>,
    objects: readonly ({ readonly id: string } & Parameters<typeof nameOf>[0])[],
    remove: (id: string) => void,
  ): void => {
    for (const object of objects) {
      const objectName = nameOf(object)
      withErrorPrefix(`${kind} ${objectName}`, () => remove(object.id))
      removed.push(stackChange({ kind, action: 'remove', id: object.id, name: objectName }))
    }
  }
  removeAll('service', services, id => tx.remove('service', id))
  removeAll('secret', secrets, id => removeBlob(tx, 'secret', id))
  removeAll('config', configs, id => removeBlob(tx, 'config', id))
  removeAll('network', networks, id => removeNetwork(tx, id))
  if (tx.get('stack', name) !== undefined) tx.remove('stack', name)
  return removed
}
