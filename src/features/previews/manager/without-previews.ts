import type { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { previewIdOf, previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import type { TroubleSubject } from '../../../api/generated/troubles.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { livePreviews } from './records.ts'
import type { Finding } from '../../../../manager/troubles/finding.ts'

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
