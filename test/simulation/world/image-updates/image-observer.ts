import { IMAGE_UPDATES_RPC } from '../../../../src/api/generated/methods.ts'
import type { ImageUpdateStatus } from '../../../../src/api/generated/image-updates.ts'
import type { Service } from '../../../../src/api/generated/objects.ts'
import { serveRegistryLookups, type LookupDeps } from '../../../../src/features/image-updates/node/feature.ts'
import type { Commit, Observer } from '../feature.ts'
import type { Daemon } from '../host.ts'
import { imageOf, nameOf } from '../services.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'
import { EVERY, POLICY, policyOf, type Policy } from './policy.ts'
import { partsOf, Registry, REGISTRY_OUTAGE, type Build } from './registry.ts'

const ANSWER_MS_MAX = 2_000

/** Runs the daemons' part of image updates, and compares what they deploy and report with the registry. */
export class ImageObserver implements Observer {
  readonly registry: Registry
  readonly #world: World
  readonly #isUsed: boolean
  /** By service id: the digests that image updates have deployed since a person last changed the service. */
  readonly #tried = new Map<string, Set<string>>()

  constructor(world: World) {
    this.#world = world
    this.registry = new Registry(world)
    this.#isUsed = JSON.stringify(world.story.steps).includes(`"${POLICY}":`)
  }

  onDaemon({ host, clock, logger, dialer }: Daemon): undefined {
    if (!this.#isUsed || !host.isManager) return
    const manager = { nodeId: host.name, client: dialer.dial(host.manager.localAddress) }
    const query: LookupDeps['query'] = async (question, signal) => {
      await clock.sleep(this.#world.dice.wide(20, ANSWER_MS_MAX), signal)
      return this.registry.answer(question)
    }
    void serveRegistryLookups({ manager: () => manager, query, clock, logger }, new AbortController().signal)
  }

  onCommit({ changes }: Commit): void {
    for (const change of this.#isUsed ? changes : []) {
      if (change.kind !== 'service' || change.action === 'remove') continue
      const { object: service, old } = change
      if (imageOf(service.spec) !== imageOf(old?.spec)) this.registry.headOf(imageOf(service.spec))
      if (mayAlert(service)) this.#world.observerOf(ALERTS).noteCause()
      if (old === undefined || old.specVersion === service.specVersion) continue
      if (service.unattendedSpecVersion !== old.unattendedSpecVersion) this.#onUpdate(service, old)
      else if (service.updateStatus?.state.startsWith('rollback') !== true || !this.#world.isCalm())
        this.#tried.delete(service.id)
      if (policyIn(service) === undefined) this.#tried.delete(service.id)
    }
  }

  async atRest(): Promise<void> {
    if (!this.#isUsed) return
    const { services } = await this.#world.call(IMAGE_UPDATES_RPC.list, {})
    for (const service of this.#world.view.list('service')) {
      const policy = policyIn(service)
      // With the default interval of an hour, the next check comes after the story's end.
      if (policy === undefined || service.spec?.annotations?.labels[EVERY] === undefined) continue
      const status = services.find(({ serviceId }) => serviceId === service.id)
      const untruth = status === undefined ? 'is not listed' : this.#untruthOf(service, policy, status)
      if (untruth !== undefined)
        this.#world.violate('StatusIsTrue', `${nameOf(service)} (${imageOf(service.spec)}) ${untruth}`)
    }
  }

  #onUpdate(service: Service, old: Service): void {
    const [from, to, policy] = [partsOf(imageOf(old.spec)), partsOf(imageOf(service.spec)), policyIn(old)]
    const build = this.registry.buildOf(to.digest)
    if (imageOf(old.spec) === imageOf(service.spec) || build === undefined) return
    this.#world.count(`image update: ${build.kind}`)
    const tried = this.#tried.get(service.id) ?? new Set()
    const hasArmNode = this.#world.view
      .list('node')
      .some(node => node.description?.platform?.architecture === 'aarch64')
    const isInRange =
      to.tag === from.tag || (Number(to.tag) > Number(from.tag) && Number(to.tag) < (policy?.below ?? 0))
    const [fault] = Object.entries({
      'its label does not allow': policy?.onlyNotifies !== false || !isInRange,
      'is younger than its minimum age': this.#world.nowMs - build.pushedAtMs < (policy?.minAgeMs ?? 0),
      'no node can run': build.kind === 'foreign' && !hasArmNode,
      'it has rolled back from': tried.has(build.digest),
    }).find(([, isFound]) => isFound) ?? [undefined]
    if (fault !== undefined)
      this.#world.violate('KeepsServing', `${nameOf(service)} is updated to ${imageOf(service.spec)}, which ${fault}`)
    this.#tried.set(service.id, tried.add(build.digest))
  }

  /** What is wrong with the answer of `shoal service updates`. */
  #untruthOf(service: Service, policy: Policy, { watch, waitsFor }: ImageUpdateStatus): string | undefined {
    const { offered = [], skipped = [], outdated = [], problem = '' } = watch ?? {}
    if (problem.toLowerCase().includes(REGISTRY_OUTAGE)) return 'still reports an outage of the registry'
    if (problem !== '') return undefined
    if (offered.length > 0)
      return policy.onlyNotifies || waitsFor !== '' ? undefined : 'is offered an image, and waits for nothing'
    const own = partsOf(imageOf(service.spec))
    const isWanted = ({ tag }: Build): boolean =>
      tag === own.tag || (Number(tag) > Number(own.tag) && Number(tag) < (policy.below ?? 0) && !outdated.includes(tag))
    const [newest] = this.registry
      .headsOf(own.name)
      // A number with two more digits counts as a date.
      .filter(build => isWanted(build) && build.tag.length <= own.tag.length + 1)
      .sort((a, b) => Number(b.tag) - Number(a.tag))
    // A service without a digest is taken to run the one that the first check has found.
    const isCurrent = newest?.tag === own.tag && (own.digest ?? newest.digest) === newest.digest
    if (newest === undefined || isCurrent || skipped.some(({ digest }) => digest === newest.digest)) return undefined
    return `is said to be up to date, and the registry has ${newest.name}:${newest.tag}@${newest.digest}`
  }
}

/** Whether it asks for messages, or for images that the registry cannot have. */
function mayAlert(service: Service): boolean {
  const [policy, image] = [policyIn(service), imageOf(service.spec)]
  if (policy === undefined) return false
  return policy.onlyNotifies || !image.startsWith('app:') || Number(partsOf(image).tag) >= (policy.below ?? Infinity)
}

function policyIn({ spec }: Service): Policy | undefined {
  return policyOf(spec?.annotations?.labels)
}
