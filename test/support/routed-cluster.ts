import { desiredProxyState, type DesiredProxyState } from '../../src/features/ingress/node/proxy/ingress-state.ts'
import { createSecret, updateSecret } from '../../manager/control/blob-commands.ts'
import { checkNewCertificate } from '../../manager/control/check-own-certificates.ts'
import { updateCluster } from '../../manager/control/cluster-commands.ts'
import { createService, updateService } from '../../manager/control/service-commands.ts'
import { serviceWarnings } from '../../manager/control/service-warnings.ts'
import { buildNetworkTable, buildSharedTable } from '../../manager/dispatcher/build-network-table.ts'
import { HttpSecrets } from '../../manager/dispatcher/assignment-stream.ts'
import type { ObjectStore, StoreTx } from '../../manager/store/object-store.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import { decode, encode, make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { HTTP_INGRESS } from '../../src/api/swarm/http/ingress-settings.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import type { Service, StoreObject } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { managerFeatures } from '../../src/features/manager.ts'

const NETWORK = make('Network', { id: 'in', spec: { annotations: { name: 'ingress' }, ingress: true } })

export function routedSpec(name: string, labels: Labels, more: Draft<ServiceSpec> = {}): ServiceSpec {
  const task = { container: { image: 'web' } }
  return make('ServiceSpec', { annotations: { name, labels }, replicated: { replicas: 1 }, task, ...more })
}

/** The managers' commands on a store, and what a node of the HTTP ingress gets to serve. Each write takes a second. */
export class RoutedCluster {
  readonly store: ObjectStore
  readonly #clock: { nowMs: number }
  /** Later services get lower ids, so that an order by id never passes for one by age. */
  #lastId = 1_000_000

  private constructor(store: ObjectStore, clock: { nowMs: number }) {
    this.store = store
    this.#clock = clock
  }

  /** @param labels of the cluster; the default is what version 0.1.0 stores with the ingress on */
  static async create(
    objects: readonly Draft<StoreObject>[] = [],
    labels: Labels = { [HTTP_INGRESS]: 'true' },
  ): Promise<RoutedCluster> {
    // Certificates that tests make are valid from now.
    const clock = { nowMs: Date.now() }
    const cluster = { id: 'c', spec: { annotations: { name: 'default', labels } } }
    const all = [{ cluster }, { network: NETWORK }, ...objects]
    return new RoutedCluster(
      (await createTestStore({ objects: all, hooks: managerFeatures(), nowMs: () => clock.nowMs })).store,
      clock,
    )
  }

  async write(change: (tx: StoreTx, nowMs: number) => unknown): Promise<void> {
    this.#clock.nowMs += 1_000
    await this.store.update(tx => void change(tx, this.#clock.nowMs))
  }

  service(name: string): Service {
    const service = this.store.view().findByName('service', name)
    if (service === undefined) throw new Error(`no service ${name}`)
    return service
  }

  /** @returns the warnings, as do `update` and `rollBack` */
  async add(name: string, labels: Labels, more: Draft<ServiceSpec> = {}): Promise<readonly string[]> {
    await this.write((tx, nowMs) => createService(tx, this.#id(), routedSpec(name, labels, more), nowMs))
    return serviceWarnings(this.store.view(), this.store.hooks, this.service(name), this.#clock.nowMs)
  }

  /** Stores a service without any check. */
  async plant(name: string, labels: Labels): Promise<void> {
    await this.write(tx => tx.create('service', make('Service', { id: this.#id(), spec: routedSpec(name, labels) })))
  }

  async update(name: string, labels: Labels, more: Draft<ServiceSpec> = {}): Promise<readonly string[]> {
    return this.#request(name, { spec: { service: routedSpec(name, labels, more) } })
  }

  async rollBack(name: string): Promise<readonly string[]> {
    return this.#request(name, { rollback: true })
  }

  async remove(name: string): Promise<void> {
    await this.write(tx => tx.remove('service', this.service(name).id))
  }

  /** Creates or updates it. */
  async putSecret(name: string, data: string | Uint8Array): Promise<void> {
    const secret = make('SecretSpec', { annotations: { name }, data: Buffer.from(data) })
    await this.write((tx, nowMs) => {
      const old = tx.findByName('secret', name)
      if (old === undefined) return createSecret(tx, this.#id(), secret)
      const version = old.meta?.version ?? 0
      updateSecret(tx, make('UpdateObjectRequest', { id: old.id, version, spec: { secret } }), this.#id())
      checkNewCertificate(tx, name, old.spec, nowMs)
    })
  }

  /** Replaces all labels of the cluster. */
  async configure(labels: Labels): Promise<void> {
    await this.write(tx => {
      const { spec, meta } = tx.cluster() ?? {}
      const cluster = { ...spec, annotations: { name: 'default', labels } }
      const plan = { version: meta?.version ?? 0, rootCa: make('RootCa', {}), externalCas: [] }
      const secrets = { joinToken: () => '', unlockKey: () => '' }
      updateCluster(tx, make('UpdateObjectRequest', { id: 'c', spec: { cluster } }), secrets, plan)
    })
  }

  /** @param idle names of the services without a task; the others have one at 127.0.0.1 */
  state(idle: readonly string[] = []): DesiredProxyState {
    const view = this.store.view()
    const endpoint = make('Endpoint', { virtualIps: [{ networkId: NETWORK.id }] })
    const services = view.list('service').map(service => ({ ...service, endpoint }))
    const objects = {
      version: view.version,
      get: view.get.bind(view),
      tasksOfService: () => [],
      nodesOnNetwork: () => [],
      servicesOnNetwork: () => services,
      cluster: () => view.cluster(),
      list: (kind => (kind === 'service' ? services : view.list(kind))) as typeof view.list,
    }
    const built = buildNetworkTable(buildSharedTable(objects, NETWORK, []), make('Node', { id: 'n' }))
    const table = decode('NetworkTable', encode('NetworkTable', built))
    const running = table.services.map(each => ({ ...each, backends: idle.includes(each.name) ? [] : ['127.0.0.1'] }))
    const secrets = new Map(new HttpSecrets().of(view, 'n').map(secret => [secret.id, secret]))
    return desiredProxyState({ ...table, services: running }, secrets)
  }

  /** Names of the services that a node gives a host's requests to. */
  servers(host: string, idle: readonly string[] = []): readonly string[] {
    return this.state(idle).backends.flatMap(({ route, serviceName }) => (route.host === host ? serviceName : []))
  }

  async #request(name: string, change: Draft<UpdateObjectRequest>): Promise<readonly string[]> {
    const { id, meta } = this.service(name)
    const request = make('UpdateObjectRequest', { kind: 'service', id, version: meta?.version ?? 0, ...change })
    await this.write((tx, nowMs) => updateService(tx, request, nowMs))
    return serviceWarnings(this.store.view(), this.store.hooks, this.service(name), this.#clock.nowMs)
  }

  #id(): string {
    return `id${--this.#lastId}`
  }
}
