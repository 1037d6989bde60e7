import type { PullDetour } from '../../../../agent/engine/engine.ts'
import type { TaskPull } from '../../../../agent/exec/pull-image.ts'
import { hasCode, isDiskFull, messageOf } from '../../../base/errors.ts'
import { Neighbours, type NeighboursParts } from './neighbours.ts'
import type { LayerFiles } from './offered-content.ts'
import { OwnOffers, type OwnOffersParts } from './own-offers.ts'
import { SharedSource } from './shared-source.ts'

export interface LayerSharingParts extends OwnOffersParts, NeighboursParts {
  readonly files: LayerFiles
}

/** Lets the pulls for this node's tasks take blobs from other nodes, and serves those nodes (D-1210). */
export class LayerSharing implements Disposable {
  readonly #parts: LayerSharingParts
  readonly #offers: OwnOffers
  readonly #avoided = new Map<string, number>()

  constructor(parts: LayerSharingParts) {
    this.#parts = parts
    this.#offers = new OwnOffers(parts)
  }

  detour({ image, registryAuth, onAdmitted }: TaskPull): PullDetour {
    const { isOn, files, clock, logger } = this.#parts
    return async (registry, pull, signal) => {
      if (!isOn()) return pull(registry)
      const neighbours = new Neighbours(this.#parts, { image, registryAuth }, this.#avoided)
      for (;;) {
        const offers = this.#offers
        const source = new SharedSource({ registry, neighbours, offers, files, onAdmitted, clock, signal })
        try {
          const result = await pull(source)
          source.end(true)
          return result
        } catch (error) {
          source.end(false)
          const isFull = isDiskFull(error) || hasCode(error, 'disk-full')
          if (signal.aborted || !source.hasUsedNeighbours || isFull) throw error
          const reason = messageOf(error)
          logger.warn('a pull with layers of other nodes failed, and is repeated with the registry', { image, reason })
          neighbours.usesRegistry = true
        }
      }
    }
  }

  [Symbol.dispose](): void {
    this.#offers[Symbol.dispose]()
  }
}
