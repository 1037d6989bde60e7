/**
 * The rule of sticky volumes: a task never starts on an empty, outdated or unrelated volume, unless a user chose it. If
 * the choice is ambiguous, the task waits and reports what was found, because a database on the wrong data looks
 * healthy, takes writes and displaces its good backups. File times are not used: an empty database may be newer than
 * the real one.
 */
import type { Volume, VolumeUser } from '../../src/api/generated/objects.ts'
import { FOLLOW_LABEL } from '../../src/api/swarm/volume/volume-labels.ts'
import { compareClaims, isPrimary, isSameUser } from '../store/volume-records.ts'

const HOSTS_SHOWN = 5

/** A node that has a volume with the name in question. */
export interface Home extends Pick<Volume, 'nodeId' | 'hostname' | 'isSecondary' | 'meta'> {
  readonly users: VolumeUser[]
  /** The volume's record in the store, if it has one yet. */
  readonly volume?: Volume
}

/** What the cluster knows about one volume of a task. The function fields are evaluated only when needed. */
export interface DataFacts {
  readonly name: string
  readonly user: VolumeUser
  /** Number of the service's tasks that run at the same time. */
  readonly replicas: number
  /** Homes that have a volume record, or a task placed by the current plan. */
  readonly recorded: readonly Home[]
  /** Homes that nodes report, but that have no volume record. */
  readonly found: () => readonly (Home & { readonly isEmpty: boolean; readonly isReady: boolean })[]
  /** Copies that have outlived their volume's record. */
  readonly orphanedCopies: () => readonly { readonly name: string; readonly hostname: string }[]
  /** Nodes that have not reported their volumes. `isRestored`: the node has not been seen since a cluster restore. */
  readonly unheard: () => readonly { readonly hostname: string; readonly isRestored: boolean }[]
  /** Whether the task only reads the volume or shares it, so that a new private volume would be useless. */
  readonly isShared: () => boolean
  readonly isActive: (user: VolumeUser) => boolean
  readonly meetsConstraints: (home: Home) => boolean
}

export interface DataChoice {
  /** The task must run on one of these. Empty: any node will do, and it gets a new volume there. */
  readonly homes: readonly Home[]
  /** Set if the task must wait for a user's choice: what was found, and the command that resolves it. */
  readonly doubt?: string
}

export function chooseData(facts: DataFacts): DataChoice {
  const { recorded, user, replicas } = facts
  if (recorded.length === 0) return chooseFound(facts)
  const usedBySlot = recorded.filter(({ users }) => users.some(each => isSameUser(each, user)))
  if (usedBySlot.length === 0) return chooseRecorded(facts)
  return replicas > 1 || recorded.some(isPrimary) ? { homes: usedBySlot } : askAboutLeftovers(facts, recorded)
}

/** For a slot that has not used a volume of this name: it joins the data of other slots or services. */
function chooseRecorded(facts: DataFacts): DataChoice {
  const { recorded, user, replicas, isActive } = facts
  const isOfSibling = ({ users }: Home): boolean => users.some(each => each.service === user.service && isActive(each))
  const isInUse = ({ users }: Home): boolean => users.some(isActive)
  if (!facts.isShared() && recorded.some(isOfSibling)) {
    // An additional replica. Each node has its own volume, as a warning said when the service was created.
    const free = [
      ...recorded.filter(home => !isOfSibling(home)).sort(compareClaims),
      ...facts.found().filter(({ isEmpty, isReady }) => isReady && !isEmpty),
    ]
    return { homes: free.filter(facts.meetsConstraints).slice(0, 1) }
  }
  const current = allowed(
    facts,
    recorded.filter(home => isPrimary(home) || isInUse(home)),
  )
  if (current.some(isInUse)) return best(current.filter(isInUse))
  if (current.length === 0) return replicas > 1 ? best(allowed(facts, recorded)) : askAboutLeftovers(facts, recorded)
  return eachGetsReplica(facts, current) ? best(current) : askWhichNode(facts, current)
}

/**
 * Chooses among the volumes that nodes report when the store has no record of the name. Such data predates the service,
 * comes from another cluster, or is newer than the backup that the cluster was restored from.
 */
function chooseFound(facts: DataFacts): DataChoice {
  const { name } = facts
  const unheard = facts.unheard()
  if (unheard.length > 0) return doubt(whyUnheard(name, unheard))
  const found = facts.found()
  const filled = found.filter(({ isEmpty }) => !isEmpty)
  const eligible = filled.filter(facts.meetsConstraints)
  if (eligible.length > 0) return eachGetsReplica(facts, eligible) ? { homes: eligible } : askWhichNode(facts, eligible)
  if (filled.length > 0)
    return doubt(
      `data of volume ${name} is on ${nodeList(filled)}, which the service's constraints exclude; ` +
        `\`shoal volume move ${name}${filled.length > 1 ? ' --from NODE' : ''} --to NODE\` moves the data, ` +
        `and ${startEmptyHint(name)}`,
    )
  const [copy] = facts.orphanedCopies()
  if (copy === undefined) return { homes: found.filter(facts.meetsConstraints) }
  return doubt(
    `no node has volume ${name}, but node ${copy.hostname} has a copy of it; ` +
      `\`${useCommand(name, copy.hostname, copy.name)}\` continues from the copy, and ${startEmptyHint(name)}`,
  )
}

/**
 * Whether no user has to choose: there is only one candidate, or the volume is not shared and there are enough replicas
 * to use every candidate.
 */
function eachGetsReplica({ replicas, isShared }: DataFacts, candidates: readonly Home[]): boolean {
  return candidates.length === 1 || (candidates.length <= replicas && !isShared())
}

/** The homes that meet the constraints. If none does, returns all, so that the task waits and reports the conflict. */
function allowed({ meetsConstraints }: DataFacts, homes: readonly Home[]): readonly Home[] {
  return homes.some(meetsConstraints) ? homes.filter(meetsConstraints) : homes
}

function best(homes: readonly Home[]): DataChoice {
  return { homes: homes.toSorted(compareClaims).slice(0, 1) }
}

function askWhichNode({ name, replicas }: DataFacts, homes: readonly Home[]): DataChoice {
  const replicaHint = replicas > 1 ? `, or let each replica use its node's with the label ${FOLLOW_LABEL}=never` : ''
  return doubt(
    `${nodeList(homes)} each have a volume ${name}; choose one with \`${useCommand(name, 'NODE')}\`${replicaHint}`,
  )
}

function askAboutLeftovers({ name }: DataFacts, homes: readonly Home[]): DataChoice {
  const node = homes.length === 1 ? (homes[0]?.hostname ?? '') : 'NODE'
  return doubt(
    `volume ${name} was removed, but other replicas left their own on ${nodeList(homes)}; ` +
      `\`${useCommand(name, node)}\` continues with that data, and ${startEmptyHint(name)}`,
  )
}

function whyUnheard(name: string, unheard: ReturnType<DataFacts['unheard']>): string {
  const restored = unheard.filter(({ isRestored }) => isRestored)
  if (restored.length === 0) return `volume ${name} may be on ${nodeList(unheard)}, whose volumes are not known yet`
  return (
    `volume ${name} may be on ${nodeList(restored)}, not seen since the cluster was restored; ` +
    `bring each back or remove it with \`docker node rm\`, or decide with \`${useCommand(name, 'NODE')} [--empty]\``
  )
}

export function useCommand(name: string, hostname: string, source = name): string {
  return `shoal volume use ${name} --node ${hostname}${source === name ? '' : ` --source ${source}`}`
}

function startEmptyHint(name: string): string {
  return `\`${useCommand(name, 'NODE')} --empty\` starts without data`
}

function nodeList(homes: readonly { readonly hostname: string }[]): string {
  const names = homes.map(({ hostname }) => hostname).sort()
  const more = names.length > HOSTS_SHOWN ? ` and ${names.length - HOSTS_SHOWN} more` : ''
  return `${names.length === 1 ? 'node' : 'nodes'} ${names.slice(0, HOSTS_SHOWN).join(', ')}${more}`
}

function doubt(text: string): DataChoice {
  return { homes: [], doubt: text }
}
