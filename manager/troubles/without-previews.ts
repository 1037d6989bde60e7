import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { previewIdOf, previewMarkOf } from '../../src/api/swarm/labels/preview.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import type { TroubleSubject } from '../../src/api/generated/troubles.ts'
import type { StoreView } from '../store/object-store.ts'
import { livePreviews } from '../store/preview-records.ts'
import type { Finding } from './finding.ts'

/** Previews fail every day, and their CI job says so. Nobody is to be alerted for one. */
export function withoutPreviews(
  view: StoreView,
  routes: ServiceRoutes,
  findings: readonly Finding[],
): readonly Finding[] {
  const stacks = new Set(findings.length === 0 ? [] : livePreviews(view).map(({ value }) => value.stack))
  if (stacks.size === 0) return findings
  const isOfPreview = ({ type, id, name }: TroubleSubject): boolean => {
    switch (type) {
      case 'service':
      case 'secret':
        return stacks.has(stackOf(view.get(type, id)?.spec?.annotations) ?? '')
      case 'stack':
        return stacks.has(name)
      case 'volume':
        return previewMarkOf(name) !== undefined
      case 'host': {
        const users = view.list('service').filter(service => routes.of(service).some(({ host }) => host === name))
        return users.length > 0 && users.every(({ spec }) => previewIdOf(spec?.annotations?.labels) !== undefined)
      }
      default:
        return false
    }
  }
  return findings.filter(({ subject }) => !isOfPreview(subject))
}
