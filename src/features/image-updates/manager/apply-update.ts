import { make } from '../../../api/codec/codec.ts'
import { withImage, type ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import type { ImageWatch, SeenImage } from '../../../api/generated/image-updates.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { updateService } from '../../../../manager/control/service-commands.ts'
import { windowOpensMs } from './update-window.ts'
import { IMAGE_UPDATES, NOTED, noteRevision } from '../../../../manager/stack/revisions.ts'
import { IMAGE_WATCH, referenceOf, shortReference } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'

/** After this time `shoal up` no longer takes back a deployment that it did not see run. */
const UNCONFIRMED_MS = 3_600_000

export interface Due {
  /** Infinity if no image is offered, or the time is not known. */
  readonly atMs: number
  /** Why an offered image is not deployed now; empty if it is, or the label only asks for a message. */
  readonly waitsFor: string
}

/** When the service may get its next image. */
export function dueOf(view: StoreView, service: Service, watch: ImageWatch, policy: ImagePolicy, nowMs: number): Due {
  const state = service.updateStatus?.state ?? 'none'
  const isUnverified = watch.problem !== '' && !watch.isExpected
  if (!policy.updates || watch.offered.length === 0 || isUnverified) return { atMs: Infinity, waitsFor: '' }
  if (state !== 'none' && !state.endsWith('completed'))
    return { atMs: Infinity, waitsFor: `the service's ${state.endsWith('paused') ? 'paused' : 'running'} update` }
  const ripeMs = Math.min(...watch.offered.map(({ sinceMs }) => sinceMs)) + policy.minAgeMs
  const last = view.get('stack', stackOf(service.spec?.annotations) ?? '')?.revisions.at(-1)
  const settledMs = last?.unconfirmed === true ? last.createdAtMs + UNCONFIRMED_MS : 0
  const atMs = windowOpensMs(policy.window, Math.max(nowMs, ripeMs, settledMs))
  const waits = [
    [nowMs, ''],
    [ripeMs, 'the minimum age'],
    [settledMs, `revision ${last?.number}, which "shoal up" did not see run; running it without --detach confirms it`],
  ] as const
  return { atMs, waitsFor: waits.find(([untilMs]) => untilMs >= atMs)?.[1] ?? 'the update window' }
}

/** Gives a service an offered image, with a revision of its stack. @throws the errors of an update */
export function applyUpdate(tx: StoreTx, service: Service, watch: ImageWatch, offer: SeenImage, nowMs: number): void {
  const { id, spec, meta } = service
  if (spec === undefined) return
  const [image, stack] = [referenceOf(watch, offer), stackOf(spec.annotations)]
  const { file = '', commit } = tx.get('stack', stack ?? '')?.revisions.at(-1) ?? {}
  if (stack !== undefined) noteRevision(tx, stack, { client: '', ...NOTED }, nowMs)
  const request = { kind: 'service', id, version: meta?.version, spec: { service: withImage(spec, image) } } as const
  updateService(tx, make('UpdateObjectRequest', request), nowMs)
  const updated = tx.get('service', id)
  if (updated !== undefined) tx.update('service', { ...updated, unattendedSpecVersion: updated.specVersion })
  const message = `image update: ${spec.annotations?.name} to ${shortReference(watch, offer)}`
  if (stack !== undefined)
    noteRevision(tx, stack, { client: IMAGE_UPDATES, message, file, ...(commit && { commit }) }, nowMs)
  const offered = watch.offered.slice(0, watch.offered.indexOf(offer))
  IMAGE_WATCH.put(tx, id, { ...watch, image, running: offer, offered, behindSinceMs: offered.length > 0 ? nowMs : 0 })
}
