/**
 * Alerts on quorum loss. Progress is kept on each manager's local disk during the outage, and in the store after it.
 */
import type { LeaderService, ManagerParts } from '../../../../manager/feature/feature.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { decodeStored, encode } from '../../../api/codec/codec.ts'
import type { AlertMessage, AskOutageResponse, OutageNote } from '../../../api/generated/alerts.ts'
import { ALERTS_RPC } from '../../../api/generated/methods.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { createId } from '../../../base/ids.ts'
import type { RpcMethod } from '../../../base/rpc.ts'
import type { KvStore } from '../../../base/storage.ts'
import { retryDelayMs, SEND_INTERVAL_MS, SEND_TIMEOUT_MS, trySend, type SenderDeps } from './delivery.ts'
import { POLL_INTERVAL_MS } from './evaluator.ts'
import { activeMutes, isMuted } from './mutes.ts'
import { createMessage, enqueue, hostnameOf, nonHeartbeatChannels, nextMessageFor, trimOutbox } from './outbox.ts'
import { CHANNEL } from './records.ts'
import { ALERT, isNotificationDue, OUTAGE_ALERT_RECORD_NAME, resolutionOf } from './transitions.ts'

const PEER_TIMEOUT_MS = 2_000
/** Delay per rank (by node id) before a surviving manager creates the outage message, so that only the first does. */
const OUTAGE_MESSAGE_STAGGER_MS = 15_000
/**
 * How long the outage message's author has to deliver it before other managers try. The author may be unable to reach
 * the channel.
 */
const SEND_TAKEOVER_DELAY_MS = SEND_TIMEOUT_MS + POLL_INTERVAL_MS
const OUTAGE_NOTE_KV_KEY = 'alerts/outage'

/**
 * Runs on every manager and alerts on quorum loss, when there is no leader to do so. The surviving managers act in
 * order of node id and share their progress (the outage note), so that only one message is sent. The next leader
 * receives the note and sends the resolution.
 */
export class QuorumLossAlerter implements LeaderService {
  readonly #deps: ManagerParts & SenderDeps
  readonly #group: TaskGroup
  /** Channels with a send in flight, or waiting out the delay after a send. */
  readonly #busy = new Set<string>()
  readonly #failures = new Map<string, number>()
  #note: OutageNote | undefined
  /** Monotonic time from which this manager sends the outage message itself. Unset at first for another's note. */
  #sendFromMs: number | undefined

  constructor(deps: ManagerParts & SenderDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    const { kv, clock, logger } = this.#deps
    this.#group.run('watch the quorum', async signal => {
      this.#note = await readOutageNote(kv)
      for (;;) {
        await clock.sleep(POLL_INTERVAL_MS, signal)
        try {
          await this.#poll(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn('cannot report the quorum loss, will try again', { err })
        }
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { store, clock, troubles, nodeId } = this.#deps
    if (this.#note !== undefined && isOutageResolved(store.view(), this.#note)) await this.#saveNote(undefined)
    const trouble = troubles?.lostQuorum()
    if (trouble === undefined) return this.#note && this.#reportToLeader(this.#note, signal)
    const channels = nonHeartbeatChannels(store.view())
    if (channels.length === 0 || isMuted(trouble, activeMutes(store.view(), clock.nowMs()))) return
    if (this.#note === undefined && !isNotificationDue(trouble, clock.nowMs())) return
    const peers = await this.#queryPeers(signal)
    // A peer has a leader, so only this manager is cut off. The leader alerts on that.
    if (peers.some(({ lacksLeader }) => !lacksLeader)) return
    const rank = peers.filter(other => other.nodeId < nodeId).length
    const notes = [this.#note, ...peers.map(({ note }) => note)].flatMap(note => note ?? [])
    const known = mergeOutageNotes(notes.filter(note => !isOutageResolved(store.view(), note)))
    if (known !== undefined) {
      await this.#saveNote(known)
      this.#sendFromMs ??=
        clock.monotonicMs() + (peers.length === 0 ? 0 : SEND_TAKEOVER_DELAY_MS + rank * OUTAGE_MESSAGE_STAGGER_MS)
    } else if (isNotificationDue(trouble, clock.nowMs() - rank * OUTAGE_MESSAGE_STAGGER_MS))
      await this.#createNote(trouble)
    if (clock.monotonicMs() >= (this.#sendFromMs ?? Infinity)) for (const { name } of channels) this.#startSending(name)
  }

  async #createNote(trouble: Trouble): Promise<void> {
    const { store, clock, random, nodeId } = this.#deps
    const news = { change: 'firing', endedMs: 0, isFlapping: false, logLines: [] } as const
    const origin = hostnameOf(store.view(), nodeId)
    const message = createMessage(createId(random), clock.nowMs(), origin, [
      { ...news, trouble: { ...trouble, explains: [] } },
    ])
    await this.#saveNote({ message, delivered: {} })
    this.#sendFromMs = 0
  }

  #startSending(name: string): void {
    if (this.#busy.has(name)) return
    this.#busy.add(name)
    this.#group.run('report the quorum loss', async signal => {
      try {
        for (let hasMore = true; hasMore;) hasMore = await this.#sendNext(name, signal)
      } finally {
        this.#busy.delete(name)
      }
    })
  }

  /**
   * Sends one message to a channel: first those queued before the quorum loss, then the outage message.
   * @returns false if nothing is left to send or the attempt failed
   */
  async #sendNext(name: string, signal: AbortSignal): Promise<boolean> {
    const { store, clock, logger, troubles } = this.#deps
    const [channel, outageMessage] = [CHANNEL.get(store.view(), name), this.#note?.message]
    if (channel === undefined || outageMessage === undefined || outageMessage.deliveredTo.includes(name)) return false
    if (troubles?.lostQuorum() === undefined) return false
    const cursor = new Map(Object.entries(this.#note?.delivered ?? {})).get(name)
    const waiting = nextMessageFor(store.view(), channel, cursor)
    const message = waiting === undefined ? outageMessage : waiting.message
    // The connection that has just succeeded may mean that this manager's network is back.
    const isOutdated = async (): Promise<boolean> =>
      troubles.lostQuorum() === undefined || (await this.#queryPeers(signal)).some(({ lacksLeader }) => !lacksLeader)
    const failure = message && (await trySend(this.#deps, { channel: channel.value, message, isOutdated }, signal))
    const failures = failure === undefined ? 0 : (this.#failures.get(name) ?? 0) + 1
    this.#failures.set(name, failures)
    if (failures === 1)
      logger.warn('cannot deliver to an alert channel, will try again', { channel: name, reason: failure?.error })
    if (failure === undefined && this.#note?.message?.id === outageMessage.id) {
      const progress =
        waiting === undefined
          ? { message: { ...outageMessage, deliveredTo: [name] }, delivered: {} }
          : { message: outageMessage, delivered: { [name]: waiting.sequence } }
      await this.#saveNote(mergeOutageNotes([this.#note, progress]))
    }
    await clock.sleep(failure === undefined ? SEND_INTERVAL_MS : retryDelayMs(failures, failure), signal)
    return failure === undefined
  }

  /**
   * Updates the outage note and writes it to disk. A write error must not block the alert, because the disk may be the
   * cause of the outage.
   */
  async #saveNote(note: OutageNote | undefined): Promise<void> {
    if (JSON.stringify(note) === JSON.stringify(this.#note)) return
    if (note?.message?.id !== this.#note?.message?.id) this.#sendFromMs = undefined
    this.#note = note
    await writeOutageNote(this.#deps.kv, note).catch((err: unknown) => {
      this.#deps.logger.warn('cannot store the state of the quorum alert', { err })
    })
  }

  async #queryPeers(signal: AbortSignal): Promise<readonly (AskOutageResponse & { readonly nodeId: string })[]> {
    const peers = this.#deps.managers().filter(({ nodeId }) => nodeId !== this.#deps.nodeId)
    const answers = await Promise.all(
      peers.map(async ({ nodeId, addr }) => {
        const answer = await this.#call(addr, ALERTS_RPC.askOutage, {}, signal)
        return answer === undefined ? [] : [{ ...answer, nodeId }]
      }),
    )
    return answers.flat()
  }

  /** Reports the outage note to the leader through any reachable manager, then deletes the local copy. */
  async #reportToLeader(note: OutageNote, signal: AbortSignal): Promise<void> {
    const { nodeId, managers } = this.#deps
    const localFirst = managers().toSorted((a, b) => Number(b.nodeId === nodeId) - Number(a.nodeId === nodeId))
    for (const { addr } of localFirst)
      if ((await this.#call(addr, ALERTS_RPC.endOutage, { note }, signal)) !== undefined)
        return this.#saveNote(undefined)
  }

  /** @returns undefined if the manager does not answer */
  async #call<Req, Res>(
    address: string,
    method: RpcMethod<Req, Res>,
    request: Req,
    signal: AbortSignal,
  ): Promise<Res | undefined> {
    await using client = this.#deps.dialer.dial(address)
    try {
      return await client.unary(method, request, { signal, timeoutMs: PEER_TIMEOUT_MS })
    } catch {
      signal.throwIfAborted()
      return undefined
    }
  }
}

export async function readOutageNote(kv: KvStore): Promise<OutageNote | undefined> {
  const bytes = await kv.get(OUTAGE_NOTE_KV_KEY)
  return bytes === undefined ? undefined : decodeStored('OutageNote', bytes)
}

async function writeOutageNote(kv: KvStore, note: OutageNote | undefined): Promise<void> {
  await kv.batch([
    note === undefined
      ? { kind: 'delete', key: OUTAGE_NOTE_KV_KEY }
      : { kind: 'put', key: OUTAGE_NOTE_KV_KEY, value: encode('OutageNote', note) },
  ])
}

/** Whether the leader has already resolved this outage, after another manager's report. */
function isOutageResolved(view: StoreView, { message }: OutageNote): boolean {
  return (ALERT.get(view, OUTAGE_ALERT_RECORD_NAME)?.value.closedMs ?? 0) >= (message?.atMs ?? 0)
}

/** Picks the newest outage message among the managers' notes, and combines their delivery progress for it. */
function mergeOutageNotes(notes: readonly OutageNote[]): OutageNote | undefined {
  const [newest] = notes
    .flatMap(({ message }) => message ?? [])
    .sort((a, b) => b.atMs - a.atMs || (a.id < b.id ? -1 : 1))
  if (newest === undefined) return undefined
  const same = notes.filter(({ message }) => message?.id === newest.id)
  const deliveredTo = [...new Set(same.flatMap(({ message }) => message?.deliveredTo ?? []))].sort()
  const cursors = same.flatMap(({ delivered }) => Object.entries(delivered)).sort(([, a], [, b]) => a - b)
  return { message: { ...newest, deliveredTo }, delivered: Object.fromEntries(cursors) }
}

/**
 * Applies a manager's outage report and queues the resolution. If the cluster had a leader all the time, only the
 * channels that got the false alarm are sent its correction.
 * @param resolution an empty message, to which the "resolved" notification is added
 * @param quorumSinceMs since when the leader knows that the cluster has had a quorum
 */
export function resolveOutageAlert(
  tx: StoreTx,
  note: OutageNote,
  resolution: AlertMessage,
  quorumSinceMs: number,
): void {
  const { message } = note
  const trouble = message?.news[0]?.trouble
  if (message === undefined || trouble === undefined || isOutageResolved(tx, note)) return
  const cursors = new Map(Object.entries(note.delivered))
  for (const { name, value } of nonHeartbeatChannels(tx)) {
    const delivered = cursors.get(name) ?? 0
    if (delivered > value.delivered) CHANNEL.put(tx, name, { ...value, delivered, dropped: 0 })
  }
  trimOutbox(tx)
  const isFalseAlarm = quorumSinceMs < trouble.sinceMs
  const unaware = nonHeartbeatChannels(tx).flatMap(({ name }) => (message.deliveredTo.includes(name) ? [] : name))
  const correction = `The cluster had a leader all the time. Only ${message.origin} was cut off from it.`
  // Queued only to record the alert in the history: the resolution below removes it from the queue again.
  if (message.deliveredTo.length > 0) enqueue(tx, message)
  if (!isFalseAlarm) enqueue(tx, { ...resolution, news: [resolutionOf(trouble, resolution.atMs)] })
  else if (message.deliveredTo.length > 0)
    enqueue(tx, { ...resolution, news: [resolutionOf(trouble, resolution.atMs, correction)] }, unaware)
  // The reporter's clock may be ahead of the leader's.
  ALERT.put(tx, OUTAGE_ALERT_RECORD_NAME, { trouble, isTold: true, closedMs: Math.max(resolution.atMs, message.atMs) })
}
