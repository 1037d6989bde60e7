import { CONTROLLER_RPC } from '../../src/api/generated/csi/methods.ts'
import { findPlugin } from '../../src/api/csi/volume-access.ts'
import type { ClusterVolume } from '../../src/api/generated/objects.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import { Backoff } from '../../src/base/async/backoff.ts'
import type { Clock } from '../../src/base/clock.ts'
import { CSI_BACKOFF, CSI_TIMEOUT_MS, CsiRefusals, isUncertain, type CallCsi } from '../../src/base/csi-call.ts'
import { hasCode, messageOf } from '../../src/base/errors.ts'
import { Limiter } from '../../src/base/async/limiter.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { Wakeup } from '../../src/base/async/wakeup.ts'
import { hostnameIn, volumeNameOf } from '../store/cluster-volume-users.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit } from '../store/object-store.ts'
import { callController, type ControllerPlugin } from './controller-calls.ts'
import {
  dueSteps,
  keyOfStep,
  stepsAtRisk,
  storeResult,
  type ControllerStep,
  type StepResult,
} from './controller-steps.ts'
import { secretValuesOf } from './node-assignments.ts'

const CALLS_AT_ONCE_MAX = 32
/** Why a step waits for the opposite call of the previous leader. */
const HELD_MESSAGES = {
  publish: 'the previous leader may still be detaching it from this node; waiting for that call to time out',
  unpublish: 'the previous leader may still be attaching it to this node; waiting for that call to time out',
}

/** What the leader needs to call controller plugins. */
export interface CsiAccess {
  readonly call: CallCsi
  /** Confirms that this manager still leads; see RaftNode.confirmRead. */
  readonly confirmRead: (signal: Cancellation) => Promise<void>
}

export interface CsiControllerDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly nodeId: string
  readonly csi: CsiAccess
}

/** Calls this host's controller plugins while this manager leads: one call at a time for each volume, as CSI asks. */
export class CsiController implements AsyncDisposable {
  readonly #deps: CsiControllerDeps
  readonly #tasks: TaskGroup
  readonly #calls = new Limiter(CALLS_AT_ONCE_MAX)
  /** Wakes the worker of each volume that has due steps, by volume id. */
  readonly #workers = new Map<string, Wakeup>()
  /** The calls that the plugin has refused, by volume id. */
  readonly #refusals = new Map<string, CsiRefusals>()
  /** Ids of the volumes whose first CreateVolume may have been sent, also by an earlier leader, and has no result. */
  readonly #unanswered = new Set<string>()
  /** By kind of step, volume and node: until when a late call of the previous leader could undo that step. */
  readonly #heldUntilMs = new Map<string, number>()
  #lastPluginsJson = ''

  constructor(deps: CsiControllerDeps) {
    this.#deps = deps
    this.#tasks = new TaskGroup(deps.logger)
  }

  start(): void {
    const { store, clock } = this.#deps
    for (const { id, publications } of store.view().list('clustervolume'))
      for (const publication of publications)
        for (const kind of stepsAtRisk(publication))
          this.#heldUntilMs.set(`${kind} ${id} ${publication.csiNodeId}`, clock.monotonicMs() + CSI_TIMEOUT_MS)
    this.#tasks.run('watch cluster volumes', signal => followStore(this.#deps, commit => this.#observe(commit), signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
  }

  #observe({ view, changes }: StoreCommit): void {
    const plugins = JSON.stringify(view.get('node', this.#deps.nodeId)?.description?.csi?.controllers ?? [])
    if (plugins !== this.#lastPluginsJson) this.#refusals.clear()
    this.#lastPluginsJson = plugins
    const volumes =
      changes === 'all'
        ? view.list('clustervolume')
        : changes.flatMap(change => (change.kind === 'clustervolume' ? change.object : []))
    for (const volume of volumes) {
      const working = this.#workers.get(volume.id)
      working?.wake()
      if (working !== undefined || dueSteps(volume).length === 0) continue
      if (changes === 'all') this.#unanswered.add(volume.id)
      const wakeup = new Wakeup(this.#deps.clock)
      this.#workers.set(volume.id, wakeup)
      this.#tasks.run('call a CSI controller', signal => this.#work(volume.id, wakeup, signal))
    }
  }

  /**
   * Runs a volume's due steps until none is left. Each step has its own backoff, so that failing calls for one node do
   * not delay those for others.
   */
  async #work(id: string, wakeup: Wakeup, signal: AbortSignal): Promise<void> {
    const { store, clock, random, logger } = this.#deps
    const retries = new Map<string, { readonly backoff: Backoff; readonly atMs: number }>()
    const dueMs = (step: ControllerStep): number => retries.get(keyOfStep(step))?.atMs ?? 0
    while (!signal.aborted) {
      const steps = this.#stepsOf(id)
      const keys = new Set(steps.map(keyOfStep))
      for (const key of retries.keys()) if (!keys.has(key)) retries.delete(key)
      const [step] = steps.toSorted((a, b) => dueMs(a) - dueMs(b))
      if (step === undefined) break
      if (dueMs(step) > clock.monotonicMs()) {
        await wakeup.wait(signal, Math.ceil(dueMs(step) - clock.monotonicMs()))
        continue
      }
      try {
        const result = await this.#calls.run(() => this.#attempt(id, step, signal))
        if (result !== undefined) await store.update(tx => storeResult(tx, id, step, result), signal)
      } catch (err) {
        signal.throwIfAborted()
        logger.debug('a step of a cluster volume was not committed, trying again', { volumeId: id, err })
      }
      const backoff = retries.get(keyOfStep(step))?.backoff ?? new Backoff({ ...CSI_BACKOFF, random })
      retries.set(keyOfStep(step), { backoff, atMs: clock.monotonicMs() + backoff.next() })
    }
    for (const ofVolumes of [this.#workers, this.#refusals, this.#unanswered]) ofVolumes.delete(id)
  }

  #stepsOf(id: string): readonly ControllerStep[] {
    const volume = this.#deps.store.view().get('clustervolume', id)
    return volume === undefined ? [] : dueSteps(volume)
  }

  /** @returns undefined if the step is no longer due */
  async #attempt(id: string, step: ControllerStep, signal: AbortSignal): Promise<StepResult | undefined> {
    const { store, csi, logger } = this.#deps
    // A deposed leader must not detach a volume that its successor has attached again.
    await csi.confirmRead(signal)
    const volume = store.view().get('clustervolume', id)
    if (volume === undefined || !dueSteps(volume).some(due => keyOfStep(due) === keyOfStep(step))) return undefined
    if (step.kind === 'forget') return {}
    if ('publication' in step && this.#isHeld(`${step.kind} ${id} ${step.publication.csiNodeId}`))
      return { failure: { message: HELD_MESSAGES[step.kind], isUncertain: false } }
    const plugin = this.#pluginOf(volume, signal)
    // After a CreateVolume timeout the volume may exist despite later errors: the plugin may still be creating it.
    const mayExist = step.kind === 'create' && (volume.failure?.isUncertain ?? this.#unanswered.has(id))
    if (typeof plugin === 'string') return { failure: { message: plugin, isUncertain: mayExist } }
    const refusals = this.#refusals.get(id) ?? new CsiRefusals()
    this.#refusals.set(id, refusals)
    const creation = { isSent: false }
    const call: ControllerPlugin['call'] = (method, request) => {
      const send = async () => {
        if (method.path === CONTROLLER_RPC.createVolume.path) {
          await this.#noteCreation(id, signal)
          creation.isSent = true
        }
        return plugin.call(method, request)
      }
      return refusals.unlessRefused(method, request, send, keyOfStep(step))
    }
    try {
      return await callController({ ...plugin, call }, volume, step)
    } catch (err) {
      signal.throwIfAborted()
      const message = messageOf(err)
      const before = 'publication' in step ? step.publication.error : volume.failure?.message
      if (message !== before)
        logger.warn('a CSI controller call failed', { volume: volumeNameOf(volume), err: message })
      const isOutcomeUnknown = creation.isSent && (isUncertain(err) || !hasCode(err, 'csi-call-failed'))
      return { failure: { message, isUncertain: mayExist || isOutcomeUnknown } }
    }
  }

  #isHeld(key: string): boolean {
    return this.#deps.clock.monotonicMs() < (this.#heldUntilMs.get(key) ?? 0)
  }

  /** Records the attempt before CreateVolume is sent, so that a new leader knows that the volume may exist. */
  async #noteCreation(id: string, signal: AbortSignal): Promise<void> {
    const { store } = this.#deps
    this.#unanswered.add(id)
    const failure = store.view().get('clustervolume', id)?.failure
    if (failure?.isUncertain === false)
      await store.update(
        tx => storeResult(tx, id, { kind: 'create' }, { failure: { ...failure, isUncertain: true } }),
        signal,
      )
  }

  /** @returns the plugin, or why there is none */
  #pluginOf(volume: ClusterVolume, signal: AbortSignal): ControllerPlugin | string {
    const { store, csi, nodeId } = this.#deps
    const view = store.view()
    const driver = volume.spec?.driver?.name ?? ''
    const plugin = findPlugin(view.get('node', nodeId)?.description?.csi?.controllers, driver)
    const leader = hostnameIn(view, nodeId)
    if (plugin === undefined)
      return `the CSI controller plugin ${driver} is not enabled on the leader ${leader}: install it on all managers`
    return {
      call: (method, request) => csi.call(plugin.socket, method, request, { signal, timeoutMs: CSI_TIMEOUT_MS }),
      secrets: secretValuesOf(view, volume),
    }
  }
}
