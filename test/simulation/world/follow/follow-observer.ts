import { FOLLOWED_STACK } from '../../../../src/features/follow/manager/records.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { FOLLOWS_RPC, TROUBLES_RPC } from '../../../../src/api/generated/methods.ts'
import type { FollowState } from '../../../../src/features/follow/model/json.ts'
import {
  driftStatus,
  failureStatus,
  unreachableRepoStatus,
  summarizeStatus,
} from '../../../../src/features/follow/model/status.ts'
import type { FollowedStack } from '../../../../src/api/generated/follow.ts'
import type { StackRevision } from '../../../../src/api/generated/objects.ts'
import { AFTER_FAILURE } from '../../../../src/api/swarm/stack.ts'
import { followToJson } from '../../../../src/features/follow/api/feature.ts'
import type { Commit, Observer } from '../feature.ts'
import type { Daemon } from '../host.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'
import { differenceFrom } from './differences.ts'
import { contentKeyOf, Repository } from './repository.ts'
import { startFollowers } from './workspace.ts'

const TROUBLED: readonly FollowState[] = ['failed', 'rolled back', 'unconfirmed', 'drifted']
/** For the deployments that were under way to end. */
const STOP_MS = 5_000

/** The last version of its folder that git has brought to a stack. */
interface Deployed {
  readonly content: string
  /** The name of its file. */
  readonly source: string
  readonly generation: number
  /** Why the same version must not be deployed again unasked; undefined while another attempt is in order. */
  closedBy?: string
}

/** Runs the daemons' followers, and compares followed stacks and their states with the repository. */
export class FollowObserver implements Observer {
  readonly repository = new Repository()
  readonly #world: World
  readonly #isUsed: boolean
  /** By stack, as all of these. */
  readonly #deployed = new Map<string, Deployed>()
  /** The name of the file that it was first deployed from. */
  readonly #sources = new Map<string, string>()
  readonly #rolledBack = new Set<string>()

  constructor(world: World) {
    this.#world = world
    this.#isUsed = JSON.stringify(world.story.steps).includes('"follow":')
  }

  onDaemon(daemon: Daemon): undefined {
    if (this.#isUsed && daemon.host.isManager) startFollowers(daemon, this.repository)
  }

  onCommit({ before, view, changes }: Commit): void {
    if (!this.#isUsed || !changes.some(({ kind }) => kind === 'stack' || kind === 'resource')) return
    for (const { name } of FOLLOWED_STACK.list(before))
      if (FOLLOWED_STACK.get(view, name) === undefined)
        for (const map of [this.#deployed, this.#sources]) map.delete(name)
    for (const { name, value: followed } of FOLLOWED_STACK.list(view)) {
      const old = FOLLOWED_STACK.get(before, name)?.value
      const problem =
        unreachableRepoStatus(name, followed) ?? failureStatus(name, followed) ?? driftStatus(name, followed)
      if (problem !== undefined) this.#world.observerOf(ALERTS).noteCause()
      const known = before.get('stack', name)?.revisions.at(-1)?.number ?? 0
      for (const revision of view.get('stack', name)?.revisions ?? [])
        if (revision.number > known) this.#onRevision(name, followed, revision)
      if (old?.run?.isRunning !== true) continue
      if (followed.run?.isRunning === false) this.#onResult(view, name, followed)
    }
  }

  pending(): string | undefined {
    for (const { name, value: followed } of FOLLOWED_STACK.list(this.#world.view)) {
      const { state } = summarizeStatus(name, followed, false)
      const isBehind = followed.run?.commit?.id !== this.repository.head.id
      if (isBehind || ['pending', 'syncing', 'unreachable'].includes(state))
        return `the followed stack ${name} is ${state} at ${followed.run?.commit?.subject}`
    }
    return undefined
  }

  async atRest(): Promise<void> {
    if (!this.#isUsed) return
    const { troubles = [] } = (await this.#world.call(TROUBLES_RPC.list, {})).list ?? {}
    for (const status of (await this.#world.call(FOLLOWS_RPC.list, { name: '' })).stacks) {
      const { Stack: name, State: state, Reason: reason } = followToJson(status, false)
      this.#world.count(`followed stack at rest: ${state}`)
      if (state === 'synced') this.#checkSynced(this.#world.view, name, this.repository.head)
      else if (state !== 'syncing' && reason === '') this.#violate(name, `is ${state} without a reason`)
      if (state === 'held' && !this.#rolledBack.has(name)) this.#violate(name, 'is held, and nobody has rolled it back')
      if (TROUBLED.includes(state) && !troubles.some(({ subject }) => subject?.type === 'stack' && subject.id === name))
        this.#violate(name, `is ${state}, and shoal status does not list it`)
    }
  }

  async cleanUp(): Promise<void> {
    const all = FOLLOWED_STACK.list(this.#world.view)
    for (const { name } of all) await this.#world.call(FOLLOWS_RPC.remove, { name })
    if (all.length > 0) await this.#world.clock.sleep(STOP_MS)
  }

  #onRevision(name: string, { run, generation }: FollowedStack, { message, commit, number }: StackRevision): void {
    const last = this.#deployed.get(name)
    this.#world.log(`  revision ${number} of ${name}: ${message || (commit?.subject ?? 'deployed')}`)
    if (message.startsWith('rollback') && !message.endsWith(AFTER_FAILURE)) {
      this.#rolledBack.add(name)
      if (last !== undefined) last.closedBy = 'a person has rolled it back'
    }
    const folder = message === '' ? this.repository.folderOf(name, commit) : undefined
    if (folder === undefined) return
    const [content, source] = [contentKeyOf(folder), this.#sources.get(name) ?? folder.source]
    if (source !== folder.source)
      this.#violate(name, `was deployed from ${source}, and ${commit?.subject} deploys its ${folder.source} over it`)
    const isUnasked = run?.order === undefined && generation === last?.generation
    if (isUnasked && last.content === content && last.closedBy !== undefined)
      this.#violate(name, `gets the same version again from ${commit?.subject}, although ${last.closedBy}`)
    this.#deployed.set(name, { content, source, generation: run?.generation ?? 0 })
  }

  #onResult(view: StoreView, name: string, followed: FollowedStack): void {
    const { run, result, resultCommit, generation } = followed
    const { state, reason } = summarizeStatus(name, followed, false)
    this.#world.log(`  ${name} is ${state} at ${run?.commit?.subject}. ${reason}`)
    this.#world.count(`followed stack: ${state}`)
    if (state === 'synced') this.#checkSynced(view, name, run?.commit)
    const source = this.#deployed.get(name)?.source
    if (source !== undefined) this.#sources.set(name, source)
    if (result === undefined || (result.outcome !== 'synced' && !result.hasTouched)) return
    const folder = this.repository.folderOf(name, resultCommit)
    if (folder === undefined) return
    const [content, last] = [contentKeyOf(folder), this.#deployed.get(name)]
    this.#sources.set(name, folder.source)
    const ending = result.retry === 'never' ? `its deployment has ended as ${result.outcome}` : undefined
    const isSame = last?.content === content && last.generation === generation
    const closedBy = (isSame ? last.closedBy : undefined) ?? ending
    this.#deployed.set(name, { content, source: folder.source, generation, closedBy })
  }

  #checkSynced(view: StoreView, name: string, commit: { readonly id: string } | undefined): void {
    const file = this.repository.folderOf(name, commit)?.file
    const difference = file === undefined ? 'the commit has no file for it' : differenceFrom(view, file)
    if (difference !== undefined) this.#violate(name, `is said to be synced, but ${difference}`)
  }

  #violate(name: string, what: string): void {
    this.#world.violate('FollowsGit', `the followed stack ${name} ${what}`)
  }
}
