import type { Node } from '../../src/api/swarm/objects.ts'
import type { StoreView } from './object-store.ts'

/**
 * The managers, present or designated, whose build lacks a kind of object. Such a manager stops when it gets one
 * (D-981).
 */
export function managersWithout(
  view: StoreView,
  support: 'keepsStacks' | 'keepsVolumes' | 'keepsClusterVolumes',
): readonly Node[] {
  return view
    .list('node')
    .filter(({ role, spec }) => role === 'manager' || spec?.role === 'manager')
    .filter(({ description }) => description?.[support] !== true)
}
