import { ALERTS_RPC } from '../../../api/generated/methods.ts'
import type { AskOutageResponse, OutageNote } from '../../../api/generated/alerts.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import { createId } from '../../../base/ids.ts'
import type { RpcMethod } from '../../../base/rpc.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { LeaderService, ManagerParts } from '../../../../manager/feature/feature.ts'
import { CHANNEL } from './records.ts'
import { LOOK_MS } from './alert-keeper.ts'
import { PACE_MS, pauseAfter } from './channel-worker.ts'
import { isMuted, mutesAt } from './mutes.ts'
import { isOver, mergeNotes, readNote, writeNote } from './outage.ts'
import { createMessage, messageChannels, nextFor, originOf } from './outbox.ts'
import { isDue } from './review-alerts.ts'
import { attempt, SEND_TIMEOUT_MS, type SenderParts } from './sender.ts'

const ANSWER_TIMEOUT_MS = 2_000
/** Each survivor leaves those before it this long to write the message. */
const TURN_MS = 15_000
/** And this long to deliver it: they may be cut off from the channel. */
const HELP_AFTER_MS = SEND_TIMEOUT_MS + LOOK_MS

/**
 * Runs on every manager, and tells of a lost quorum, which no leader can. The survivors take turns and share their
 * notes, so that one message goes out. When there is a leader again, it gets the note and tells the end.
 */
export class OutageWatcher implements LeaderService {
  readonly #parts: ManagerParts & SenderParts
  readonly #group: TaskGroup
  /** Channels with a sender at work, or in its pause. */
  readonly #busy = new Set<string>()
  readonly #failures = new Map<string, number>()
  #note: OutageNote | undefined
  /** From then on this manager sends the note's message itself. Unknown for a note that it has not written. */
  #turnMs: number | undefined

  constructor(parts: ManagerParts & SenderParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
  }

  start(): void {
    const { kv, clock, logger } = this.#parts
    this.#group.run('watch the quorum', async signal => {
      this.#note = await readNote(kv)
      for (;;) {
        await clock.sleep(LOOK_MS, signal)
        try {
          await this.#look(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn('cannot tell of the quorum, will try again', { err })
        }
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { store, clock, troubles, nodeId } = this.#parts
    if (this.#note !== undefined && isOver(store.view(), this.#note)) await this.#keep(undefined)
    const trouble = troubles?.lostQuorum()
    if (trouble === undefined) return this.#note && this.#report(this.#note, signal)
    const channels = messageChannels(store.view())
    if (channels.length === 0 || isMuted(trouble, mutesAt(store.view(), clock.nowMs()))) return
    if (this.#note === undefined && !isDue(trouble, clock.nowMs())) return
    const others = await this.#askOthers(signal)
    // Only this manager is cut off, which the leader tells.
    if (others.some(({ lacksLeader }) => !lacksLeader)) return
    const rank = others.filter(other => other.nodeId < nodeId).length
    const notes = [this.#note, ...others.map(({ note }) => note)].flatMap(note => note ?? [])
    const known = mergeNotes(notes.filter(note => !isOver(store.view(), note)))
    if (known !== undefined) {
      await this.#keep(known)
      this.#turnMs ??= clock.monotonicMs() + (others.length === 0 ? 0 : HELP_AFTER_MS + rank * TURN_MS)
    } else if (isDue(trouble, clock.nowMs() - rank * TURN_MS)) await this.#begin(trouble)
    if (clock.monotonicMs() >= (this.#turnMs ?? Infinity)) for (const { name } of channels) this.#serve(name)
  }

  async #begin(trouble: Trouble): Promise<void> {
    const { store, clock, random, nodeId } = this.#parts
    const news = { change: 'firing', endedMs: 0, isFlapping: false, logLines: [] } as const
    const origin = originOf(store.view(), nodeId)
    const message = createMessage(createId(random), clock.nowMs(), origin, [
      { ...news, trouble: { ...trouble, explains: [] } },
    ])
    await this.#keep({ message, delivered: {} })
    this.#turnMs = 0
  }

  #serve(name: string): void {
    if (this.#busy.has(name)) return
    this.#busy.add(name)
    this.#group.run('tell of the quorum', async signal => {
      try {
        for (let hasMore = true; hasMore;) hasMore = await this.#sendNext(name, signal)
      } finally {
        this.#busy.delete(name)
      }
    })
  }

  /** First the messages that waited when the leader was lost. @returns false when it is done or has failed */
  async #sendNext(name: string, signal: AbortSignal): Promise<boolean> {
    const { store, clock, logger, troubles } = this.#parts
    const [channel, own] = [CHANNEL.get(store.view(), name), this.#note?.message]
    if (channel === undefined || own === undefined || own.deliveredTo.includes(name)) return false
    if (troubles?.lostQuorum() === undefined) return false
    const place = new Map(Object.entries(this.#note?.delivered ?? {})).get(name)
    const waiting = nextFor(store.view(), channel, place)
    const message = waiting === undefined ? own : waiting.message
    // The connection that has just succeeded may mean that this manager's network is back.
    const isOutdated = async (): Promise<boolean> =>
      troubles.lostQuorum() === undefined || (await this.#askOthers(signal)).some(({ lacksLeader }) => !lacksLeader)
    const failure = message && (await attempt(this.#parts, { channel: channel.value, message, isOutdated }, signal))
    const failures = failure === undefined ? 0 : (this.#failures.get(name) ?? 0) + 1
    this.#failures.set(name, failures)
    if (failures === 1)
      logger.warn('a channel of alerts fails, will try again', { channel: name, reason: failure?.error })
    if (failure === undefined && this.#note?.message?.id === own.id) {
      const progress =
        waiting === undefined
          ? { message: { ...own, deliveredTo: [name] }, delivered: {} }
          : { message: own, delivered: { [name]: waiting.sequence } }
      await this.#keep(mergeNotes([this.#note, progress]))
    }
    await clock.sleep(failure === undefined ? PACE_MS : pauseAfter(failures, failure), signal)
    return failure === undefined
  }

  /** A disk that takes no note must not keep the message back: it may be the cause of the outage. */
  async #keep(note: OutageNote | undefined): Promise<void> {
    if (JSON.stringify(note) === JSON.stringify(this.#note)) return
    if (note?.message?.id !== this.#note?.message?.id) this.#turnMs = undefined
    this.#note = note
    await writeNote(this.#parts.kv, note).catch((err: unknown) => {
      this.#parts.logger.warn('cannot store what was told of the quorum', { err })
    })
  }

  async #askOthers(signal: AbortSignal): Promise<readonly (AskOutageResponse & { readonly nodeId: string })[]> {
    const others = this.#parts.managers().filter(({ nodeId }) => nodeId !== this.#parts.nodeId)
    const answers = await Promise.all(
      others.map(async ({ nodeId, addr }) => {
        const answer = await this.#call(addr, ALERTS_RPC.askOutage, {}, signal)
        return answer === undefined ? [] : [{ ...answer, nodeId }]
      }),
    )
    return answers.flat()
  }

  /** Any manager passes the call to the leader. */
  async #report(note: OutageNote, signal: AbortSignal): Promise<void> {
    const { nodeId, managers } = this.#parts
    const ownFirst = managers().toSorted((a, b) => Number(b.nodeId === nodeId) - Number(a.nodeId === nodeId))
    for (const { addr } of ownFirst)
      if ((await this.#call(addr, ALERTS_RPC.endOutage, { note }, signal)) !== undefined) return this.#keep(undefined)
  }

  /** @returns undefined if the manager does not answer */
  async #call<Req, Res>(
    address: string,
    method: RpcMethod<Req, Res>,
    request: Req,
    signal: AbortSignal,
  ): Promise<Res | undefined> {
    await using client = this.#parts.dialer.dial(address)
    try {
      return await client.unary(method, request, { signal, timeoutMs: ANSWER_TIMEOUT_MS })
    } catch {
      signal.throwIfAborted()
      return undefined
    }
  }
}
