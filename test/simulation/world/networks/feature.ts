/** Networks, published ports and the HTTP ingress. */
import type { WorldFeature } from '../feature.ts'
import { NetworkObserver } from './network-observer.ts'
import { ResponseObserver } from './response-observer.ts'
import type { Draft } from '../story.ts'

/** A number for a port or a host name. Some services get the same, and compete for it. */
function mostlyNew(draft: Draft): number {
  return draft.dice.chance(0.25) ? 0 : draft.next()
}

export const NETWORKS: WorldFeature = {
  name: 'networks',
  share: 0.7,
  decorate: (service, _stack, draft) => ({
    ...service,
    ...(draft.dice.chance(0.6) && { network: true }),
    ...(draft.dice.chance(0.4) && { port: 8000 + mostlyNew(draft) }),
    ...(draft.dice.chance(0.12) && { hostPort: 8000 + mostlyNew(draft) }),
    labels: { ...service.labels, ...(draft.dice.chance(0.1) && { 'shoal.dns.before-healthy': 'true' }) },
  }),
  observe: world => new NetworkObserver(world),
  plants: [
    {
      name: 'address-twice',
      what: 'the allocator forgets the addresses of tasks',
      invariant: 'OneOwner',
      edits: [{ file: 'manager/allocator/allocation.ts', from: 'reserveOwn(task.networks)', to: '' }],
    },
  ],
}

export const ROUTES: WorldFeature = {
  name: 'routes',
  share: 0.4,
  decorate: (service, _stack, draft) => {
    const host = `www${mostlyNew(draft)}.example.test`
    const route = { 'shoal.http': host, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
    return draft.dice.chance(0.5) ? { ...service, labels: { ...service.labels, ...route } } : service
  },
  observe: world => new ResponseObserver(world),
}
