import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { secretsOf } from '../../src/api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Secret } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/** Finds the secrets that HTTP ingress nodes need: certificates, and user lists for basic authentication. */
export class HttpSecrets {
  readonly #routes = new ServiceRoutes()
  #last: { readonly view: StoreView; readonly secrets: readonly Secret[] } | undefined

  of(view: StoreView, nodeId: string): readonly Secret[] {
    const cluster = view.cluster()
    if (!hasHttpIngress(cluster) || !isIngressNode(cluster, view.get('node', nodeId))) return []
    // All nodes ask for the same view, one after another.
    if (this.#last?.view !== view) this.#last = { view, secrets: this.#find(view) }
    return this.#last.secrets
  }

  #find(view: StoreView): readonly Secret[] {
    const routes = this.#routes.allServed(view.list('service'), view.cluster())
    const names = new Set(routes.flatMap(secretsOf).map(name => name.toLowerCase()))
    return [
      ...view.list('secret').filter(isServed),
      ...[...names].flatMap(name => view.findByName('secret', name) ?? []),
    ]
  }
}

/** Whether the secret holds an ACME certificate, or the response to an ACME challenge. */
function isServed({ certificate, spec }: Secret): boolean {
  return (
    certificate !== undefined &&
    ((spec?.data.length ?? 0) > 0 || (certificate.challenge ?? certificate.dnsChallenge) !== undefined)
  )
}
