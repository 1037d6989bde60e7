import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Node, Service } from '../../../api/generated/objects.ts'
import type {
  BlobOffer,
  FindImageRequest,
  FindImageResponse,
  ImageOffer,
} from '../../../api/generated/shared-layers.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import { originOf } from '../../../api/swarm/one-off.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { occupiesNode } from '../../../api/swarm/task-state.ts'
import { channelUntil, type Channel } from '../../../base/async/channel.ts'
import type { Timer } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { isSameData } from '../../../base/same-data.ts'

const OFFER_TIMEOUT_MS = 5_000
const REQUESTS_PER_NODE_MAX = 1_000

/** Finds a node that has a whole image for one whose registry fails, and gets an offer from it. */
export class ImageBroker implements AsyncDisposable {
  readonly #deps: Pick<FeatureParts, 'store' | 'clock' | 'random'>
  readonly #watchers = new Map<string, Channel<ImageOffer>>()
  /** By node and request id. */
  readonly #waiting = new Map<string, (offer: BlobOffer | undefined) => void>()
  readonly #ended = new AbortController()

  constructor(deps: Pick<FeatureParts, 'store' | 'clock' | 'random'>) {
    this.#deps = deps
  }

  start(): void {}

  /** The requests for a node's images, until this manager stops leading. */
  async *requestsFor(nodeId: string, signal: AbortSignal): AsyncIterable<ImageOffer> {
    const requests = channelUntil<ImageOffer>(
      AbortSignal.any([signal, this.#ended.signal]),
      REQUESTS_PER_NODE_MAX,
      () => {},
    )
    this.#watchers.set(nodeId, requests)
    try {
      yield* requests
    } finally {
      if (this.#watchers.get(nodeId) === requests) this.#watchers.delete(nodeId)
    }
  }

  answer(nodeId: string, { id, offer }: ImageOffer): void {
    this.#waiting.get(`${nodeId} ${id}`)?.(offer)
  }

  async find(nodeId: string, { image, triedNodeIds }: FindImageRequest): Promise<FindImageResponse> {
    const { store, clock, random } = this.#deps
    const holder = holdersFor(store.view(), nodeId, image).find(
      ({ id }) => this.#watchers.has(id) && !triedNodeIds.includes(id),
    )
    if (holder === undefined) return { isManager: false }
    const id = createId(random)
    let timer: Timer | undefined
    const offer = await new Promise<BlobOffer | undefined>(resolve => {
      timer = clock.after(OFFER_TIMEOUT_MS, () => resolve(undefined))
      this.#waiting.set(`${holder.id} ${id}`, resolve)
      this.#watchers.get(holder.id)?.push({ id, image })
    })
    timer?.cancel()
    this.#waiting.delete(`${holder.id} ${id}`)
    return {
      holder: { nodeId: holder.id, address: holder.description?.dataAddress ?? '', offer },
      isManager: holder.role === 'manager',
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort(new ShoalError('unavailable', 'not-leader', 'this manager no longer leads'))
  }
}

/** The other nodes from which a node may copy an image that its tasks need. */
function holdersFor(view: StoreView, nodeId: string, image: string): readonly Node[] {
  const services = view
    .tasksOfNode(nodeId)
    .filter(occupiesNode)
    .flatMap(task => {
      const service = view.get('service', originOf(task))
      return service !== undefined && [task.spec, service.spec?.task].some(spec => imagesOfTask(spec).includes(image))
        ? service
        : []
    })
  const platform = view.get('node', nodeId)?.description?.platform
  return [...new Set(services)]
    .flatMap(service => holdersOf(view, service, image))
    .filter(({ id, description }) => id !== nodeId && isSameData(description?.platform, platform))
}

/**
 * The nodes on which the service, or another of its stack, has run the image. No registry checks the login for a copy,
 * so naming another stack's image must gain nothing.
 */
export function holdersOf(view: StoreView, service: Service, image: string): readonly Node[] {
  const stack = stackOf(service.spec?.annotations)
  const related =
    stack === undefined ? [service] : view.list('service').filter(({ spec }) => stackOf(spec?.annotations) === stack)
  const tasks = related
    .flatMap(({ id }) => view.tasksOfService(id))
    .filter(({ spec, status }) => status?.container?.containerId && imagesOfTask(spec).includes(image))
  return [...new Set(tasks.map(({ nodeId }) => nodeId))]
    .flatMap(id => view.get('node', id) ?? [])
    .filter(({ status }) => status?.state !== 'down')
}
