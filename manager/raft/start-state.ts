import { decodeConfChange, encodeConfChange } from 'raft-ts/conf-change-codec'
import type { ConfChangeType, ConfState, Entry } from 'raft-ts/message'
import type { RaftMember } from '../../src/api/generated/raft.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { MANAGER_RECOVERY_HINT } from '../../src/base/manager-recovery-hint.ts'
import { createId } from '../../src/base/ids.ts'
import { randomInt, type Random } from '../../src/base/random.ts'
import { encodeMember } from './member-table.ts'
import { decodeBaseNote, RaftLogStore, type LogBase } from './raft-log-store.ts'
import type { StateMachine } from './state-machine.ts'

/** The first log starts here and not at 0, so that joining members get the member table with a snapshot. */
const BOOTSTRAP_INDEX = 1
/**
 * Distance between a saved state and the log of a cluster restored from it. Versions of objects and revisions of
 * network tables that the lost cluster gave out later stay below all new ones. Enough for eleven days of 1,000 entries
 * a second.
 */
const RESTORE_GAP = 1_000_000_000
const NO_MEMBERS: ConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }

/** This node's identity in its log; `addr` is "host:port". */
export interface SelfDescription {
  readonly clusterId: string
  readonly nodeId: string
  readonly addr: string
}

/** Creates an unused raft id. Ids are never used again, so they are random: 1 .. 2^52. */
export function createRaftId(random: Random, taken: readonly number[]): number {
  for (;;) {
    const id = randomInt(random, 2 ** 26) * 2 ** 26 + randomInt(random, 2 ** 26) + 1
    if (!taken.includes(id)) return id
  }
}

/** The initial log of the first member of a new cluster. */
export function bootstrapBase(self: SelfDescription & { readonly random: Random }): LogBase {
  const { clusterId, nodeId, addr } = self
  const raftId = createRaftId(self.random, [])
  const members = [{ raftId, nodeId, addr, learner: false }]
  return {
    clusterId,
    nodeId,
    raftId,
    index: BOOTSTRAP_INDEX,
    term: 1,
    table: { confState: { ...NO_MEMBERS, voters: [raftId] }, members, removed: [] },
  }
}

/**
 * The initial log of a cluster restored from a saved state of index `index`.
 * @param gone raft ids of the saved cluster, which are refused from now on
 */
export function restoredBase(
  self: SelfDescription & { readonly random: Random },
  saved: { readonly index: number; readonly gone: readonly number[] },
): LogBase {
  const { clusterId, nodeId, addr } = self
  const raftId = createRaftId(self.random, saved.gone)
  const members = [{ raftId, nodeId, addr, learner: false }]
  return {
    clusterId,
    nodeId,
    raftId,
    forkId: createId(self.random),
    index: saved.index + RESTORE_GAP,
    term: 1,
    table: { confState: { ...NO_MEMBERS, voters: [raftId] }, members, removed: saved.gone },
  }
}

/** The initial log of a member that was added to a cluster and has no state yet. */
export function joinBase(
  { clusterId, nodeId }: SelfDescription,
  joined: {
    readonly raftId: number
    readonly members: readonly RaftMember[]
    readonly removed: readonly number[]
    readonly forkId?: string
  },
): LogBase {
  return {
    clusterId,
    nodeId,
    raftId: joined.raftId,
    forkId: joined.forkId ?? '',
    index: 0,
    term: 0,
    table: { confState: NO_MEMBERS, members: joined.members, removed: joined.removed },
  }
}

/**
 * Completes the installation of a snapshot after a crash: the snapshot is durable before the log is reset.
 * @throws ShoalError `state-behind-log` (internal) when the state machine lost entries that the log no longer has,
 * `log-behind-state` (internal) when the log lost entries that the state machine has
 */
export async function recoverInstalledSnapshot(log: RaftLogStore, machine: StateMachine): Promise<void> {
  const note = machine.note()
  const installed = note === undefined ? undefined : decodeBaseNote(note)
  const { base } = log
  if (base === undefined) return
  if (
    installed !== undefined &&
    installed.raftId === base.raftId &&
    installed.index > base.index &&
    !holds(log, installed)
  ) {
    const { hardState } = log
    await log.reset(installed, {
      ...hardState,
      term: Math.max(hardState.term, installed.term),
      vote: installed.term > hardState.term ? 0 : hardState.vote,
      commit: installed.index,
    })
    return
  }
  if (machine.appliedIndex < base.index && base.index > BOOTSTRAP_INDEX) {
    throw new ShoalError(
      'internal',
      'state-behind-log',
      `the state on disk is of index ${machine.appliedIndex}, but the log begins after ${base.index}: what is ` +
        `between is lost. ${MANAGER_RECOVERY_HINT}`,
    )
  }
  if (machine.appliedIndex > log.lastIndex()) {
    throw new ShoalError(
      'internal',
      'log-behind-state',
      `the state on disk is of index ${machine.appliedIndex}, but the log ends at ${log.lastIndex()}: it is an ` +
        `older copy, and its votes and entries since are lost. ${MANAGER_RECOVERY_HINT}`,
    )
  }
}

function holds(log: RaftLogStore, { index, term }: LogBase): boolean {
  return index <= log.lastIndex() && log.term(index) === term
}

/**
 * Makes this node the only member, by appending to its log. All entries count as committed, and all other members are
 * removed, so that they are refused if they return. The new fork id refuses members that this node never knew.
 */
export async function forceNewCluster(
  log: RaftLogStore,
  { addr, random }: { readonly addr: string; readonly random: Random },
): Promise<void> {
  const { base, hardState } = log
  if (base === undefined) return
  const term = hardState.term + 1
  const entries: Entry[] = []
  const add = (type: ConfChangeType, member: RaftMember): void => {
    const data = encodeConfChange({
      transition: 'auto',
      changes: [{ type, nodeId: member.raftId }],
      context: encodeMember(member),
    })
    entries.push({ term, index: log.lastIndex() + entries.length + 1, type: 'conf-change-v2', data })
  }
  add('add-node', { raftId: base.raftId, nodeId: base.nodeId, addr, learner: false })
  for (const raftId of everMembers(log, base))
    if (raftId !== base.raftId) add('remove-node', { raftId, nodeId: '', addr: '', learner: false })
  await log.save(entries, { term, vote: base.raftId, commit: log.lastIndex() + entries.length }, true)
  await log.fork(createId(random))
}

/** All members of the base, and those that the log adds or removes. Removing one twice changes nothing. */
function everMembers(log: RaftLogStore, base: LogBase): ReadonlySet<number> {
  const ids = new Set(base.table.members.map(member => member.raftId))
  const entries = log.lastIndex() < log.firstIndex() ? [] : log.entries(log.firstIndex(), log.lastIndex() + 1, Infinity)
  for (const entry of entries) {
    if (entry.type === 'normal') continue
    for (const { nodeId } of decodeConfChange(entry.data).changes) ids.add(nodeId)
  }
  return ids
}
