/** Says what the cluster has observed of a deployment: whether its addresses answer, and which nodes lag behind. */
import { ADDRESS_PATIENCE_MS, NO_NODE_RESPONDS } from '../../api/swarm/address-report.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { poll } from '../../base/async/poll.ts'
import {
  faultText,
  type AbsentNodeJson,
  type IngressStatus,
  type ObservedAddressJson,
  type StackAddresses,
} from '../../features/ingress/model.ts'
import { printError, type CliContext } from '../cli-context.ts'
import type { StackDeployment } from '../stack/await-deployment.ts'
import { readAddresses } from '../stack/read-addresses.ts'
import { changedContext } from './connection.ts'
import { keyOf } from './ingress.ts'

const POLL_MS = 500
const WAIT_POLL_MS = 2_000
/** Time for the nodes to load a new certificate. */
const CERTIFICATE_LOAD_MS = 10_000

const ABSENCES: Readonly<Record<AbsentNodeJson['State'], string>> = {
  down: 'down',
  disconnected: 'disconnected',
  restarting: 'daemon stopped',
}

/** Has requests sent now, for a stack whose revision has ended earlier. Repeats them as long as the leader would. */
export async function observeNow(
  context: CliContext,
  stack: string,
  Services: readonly string[],
  { isPatient }: { readonly isPatient: boolean },
): Promise<StackAddresses | undefined> {
  let seen: StackAddresses | undefined
  let hasPrinted = false
  const isFinal = async (): Promise<boolean> => {
    seen = await readAddresses(context, stack, { Services })
    if (!isPatient || seen?.Report?.IsFinal !== false) return true
    if (!hasPrinted) printError(context, addressWait(seen).join())
    hasPrinted = true
    return false
  }
  const { clock, signal } = context
  await poll(isFinal, { clock, signal, intervalMs: POLL_MS, timeoutMs: ADDRESS_PATIENCE_MS })
  return seen
}

/** Observes again if a host name has got its certificate since it was checked over HTTP. */
export async function observeOverHttps(
  context: CliContext,
  stack: string,
  Services: readonly string[],
  earlier: StackAddresses | undefined,
  { Routes }: IngressStatus,
): Promise<StackAddresses | undefined> {
  const certified = new Set(Routes.filter(({ State }) => State === 'ready').map(keyOf))
  let seen = earlier
  const isCurrent = (): boolean =>
    !seen?.Report?.Addresses.some(({ State, Key }) => State === 'plain' && certified.has(Key))
  const observe = async (): Promise<boolean> => {
    seen = await observeNow(context, stack, Services, { isPatient: true })
    return isCurrent()
  }
  const { clock, signal } = context
  if (!isCurrent()) await poll(observe, { clock, signal, intervalMs: POLL_MS, timeoutMs: CERTIFICATE_LOAD_MS })
  return seen
}

/** A context whose progress also names the nodes and addresses that the revision waits for, until the signal aborts. */
export function namingWaits(
  context: CliContext,
  { stack, revision, services }: StackDeployment,
  { quiet, signal }: { readonly quiet: boolean; readonly signal: AbortSignal },
): CliContext {
  let notes: readonly string[] = []
  const follow = async (): Promise<void> => {
    for (;;) {
      await context.clock.sleep(WAIT_POLL_MS, signal)
      // The watch of the rollout notices an outage itself.
      const seen = await readAddresses(context, stack, { Revision: revision, Services: services }).catch(
        () => undefined,
      )
      signal.throwIfAborted()
      const next = [...nodeWaits(seen), ...addressWait(seen)]
      if (quiet) for (const note of next.filter(each => !notes.includes(each))) printError(context, note)
      notes = next
    }
  }
  if (revision > 0) void follow().catch(() => undefined)
  return changedContext(context, { progressNotes: () => notes })
}

function nodeWaits(seen: StackAddresses | undefined): readonly string[] {
  const awaited = (seen?.AbsentNodes ?? []).filter(({ State }) => State !== 'down')
  return awaited.length === 0 ? [] : [`Waiting for ${nodeNames(awaited)} to return, or to count as down`]
}

function addressWait(seen: StackAddresses | undefined): readonly string[] {
  if (seen?.Report?.IsFinal !== false) return []
  return [`Waiting, since ${seen.Report.Fault ? faultText(seen.Report.Fault) : NO_NODE_RESPONDS}`]
}

function nodeNames(nodes: readonly AbsentNodeJson[]): string {
  return someNames(nodes.map(({ Hostname, State }) => `${Hostname} (${ABSENCES[State]})`))
}

/**
 * Says so if nothing has answered, as when the only TCP port beside a UDP port is silent. Addresses that no request can
 * check, such as UDP ports, raise no doubt: their stack is judged by its tasks, like one without addresses.
 */
export function lackOfAnswers(seen: StackAddresses | undefined): readonly string[] {
  const checked = (seen?.Report?.Addresses ?? []).filter(({ State }) => State !== 'unchecked')
  if (checked.some(({ State }) => State !== 'silent')) return []
  if (checked.length > 0) return ['no address has answered']
  const hasFailedCheck = seen?.Report?.Addresses.some(({ Note }) => Note === NO_NODE_RESPONDS) ?? true
  return hasFailedCheck ? ['no address was checked'] : []
}

/** Why a stack that has no fault is not simply up. */
export function reservations(seen: StackAddresses | undefined): readonly string[] {
  const old = (seen?.AbsentNodes ?? []).filter(({ HasOldVersion }) => HasOldVersion)
  return old.length === 0 ? [] : [`${nodeNames(old)} may still run the old version`]
}

/** What was seen along an address, for the brackets behind it; undefined if the application has answered. */
export function observedText(seen: StackAddresses | undefined, service: string, key: string): string | undefined {
  if (seen === undefined) return `not checked: the managers need ${versionNeeded('address-surveys')}`
  const address = seen.Report?.Addresses.find(({ Service, Key }) => Service === service && Key === key)
  return address === undefined ? 'not checked' : textOf(address)
}

function textOf({ State, Note, Status = 0 }: ObservedAddressJson): string | undefined {
  if (Status >= 500) return `answers ${Status}`
  switch (State) {
    case 'answered':
      return undefined
    case 'guarded':
      return `${Note}; the service was not checked`
    case 'plain':
      return 'checked over HTTP only'
    case 'silent':
      return 'does not answer'
    case 'unserved':
      return 'not served'
    case 'unchecked':
      return `not checked: ${Note}`
  }
}
