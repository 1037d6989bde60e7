import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Secret } from '../../src/api/swarm/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/** Finds the secrets that every node needs for the HTTP ingress: certificates, and users that may enter. */
export class HttpSecrets {
  readonly #routes = new ServiceRoutes()
  #last: { readonly view: StoreView; readonly secrets: readonly Secret[] } | undefined

  of(view: StoreView): readonly Secret[] {
    if (!hasHttpIngress(view.cluster())) return []
    // All nodes ask for the same view, one after another.
    if (this.#last?.view !== view) this.#last = { view, secrets: this.#find(view) }
    return this.#last.secrets
  }

  #find(view: StoreView): readonly Secret[] {
    const routes = view.list('service').flatMap(service => this.#routes.of(service))
    const names = new Set(
      routes.flatMap(({ tls, middlewares: { auth } }) => [
        ...(typeof tls === 'object' ? [tls.secret] : []),
        ...(auth !== undefined && 'secret' in auth ? [auth.secret] : []),
      ]),
    )
    return [
      ...view
        .list('secret')
        .filter(({ certificate, spec }) => certificate !== undefined && (spec?.data.length ?? 0) > 0),
      ...[...names].flatMap(name => view.findByName('secret', name) ?? []),
    ]
  }
}
