/** Says which services have the new value of a secret or config, and waits for those that are being restarted. */
import type { RolloutOutcome, RotationAnswer, SecretSpec, Task } from '../../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { poll } from '../../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { waitForConvergence } from '../../output/convergence.ts'
import { readRevisions } from '../../stack/read-revisions.ts'
import { reconnecting } from '../../up/connection.ts'

const POLL_MS = 200
const NOTE_AFTER_MS = 3_000
/** A revision also waits for other services of its stack, whose update may be paused. */
const CHECK_MS_MAX = 10 * 60_000

interface Rotation {
  readonly kind: 'secret' | 'config'
  readonly spec: SecretSpec
  readonly answer: RotationAnswer | undefined
}

/**
 * @throws ShoalError `managers-outdated`; with `restart`, `service-update-stopped` if a service keeps an old value, or
 * a stack fails with the new one
 */
export async function reportRotation(
  context: CliContext,
  { kind, spec: { Name = '', Labels }, answer }: Rotation,
  { restart, quiet }: { readonly restart: boolean; readonly quiet: boolean },
): Promise<void> {
  const stack = Labels?.[STACK_LABEL]
  if (stack !== undefined)
    printError(
      context,
      `If the files of the stack ${stack} define this ${kind}, its next deployment stores their value again. ` +
        'Change it there too, or declare it with `external: true`.',
    )
  if (answer === undefined) {
    const message =
      'the value is stored, but the managers are too old to pass it on: deploy its stacks again, or run ' +
      `shoal service update --${kind}-rm ${Name} --${kind}-add ${Name} SERVICE`
    if (restart) throw new ShoalError('not-implemented', 'managers-outdated', message)
    return printError(context, `WARNING: ${message}`)
  }
  for (const { Name: service, Note, Warnings = [] } of answer.Services) {
    if (Note !== '') printError(context, `${service} ${Note}`)
    for (const warning of Warnings) printError(context, `WARNING: service ${service}: ${warning}`)
  }
  const path = `/${kind}s/${encodeURIComponent(Name)}` as const
  const { ID: versionId = '', OutdatedServices: outdated = [] } = await context.api().get(path)
  if (!restart) {
    if (outdated.length > 0) printError(context, 'To restart them now, repeat this command with --restart.')
    return
  }
  const failed = answer.Services.flatMap(each => (each.Note !== '' && outdated.includes(each.Name) ? each.Name : []))
  for (const service of answer.Services) {
    if (service.Note !== '') continue
    // The updates run side by side, so a failure of one must not hide how the others end.
    const hasConverged = await waitForConvergence(context, service.ID, { quiet }).then(
      () => true,
      (error: unknown) => {
        if (!hasCode(error, 'service-update-stopped')) throw error
        printError(context, messageOf(error))
        return false
      },
    )
    const tasks = await context.api().get('/tasks', { filters: JSON.stringify({ service: [service.ID] }) })
    const running = tasks.filter(task => task.DesiredState === 'running' && task.Status?.State === 'running')
    const fresh = running.filter(task => versionsOf(task).includes(versionId))
    printError(
      context,
      `${service.Name}: ${fresh.length} of ${counted(running.length, 'running task')} with the new value`,
    )
    if (!hasConverged || fresh.length < running.length) failed.push(service.Name)
  }
  const faults = failed.length > 0 ? [`has not reached ${failed.join(', ')}`] : await stackFaults(context, answer)
  if (faults.length === 0) return
  const message = `the new value of the ${kind} ${Name} is stored, but ${faults.join('; ')}`
  throw new ShoalError('failed-precondition', 'service-update-stopped', message)
}

/** Waits for the revisions that the rotation has begun. @returns why each has failed that has */
async function stackFaults(context: CliContext, { Services }: RotationAnswer): Promise<readonly string[]> {
  const revisions = new Map(Services.flatMap(({ Revision }) => (Revision ? [[Revision.Stack, Revision.Number]] : [])))
  const faults: string[] = []
  for (const [stack, number] of revisions) {
    const outcome = await awaitOutcome(context, stack, number)
    if (outcome?.State !== 'failed') continue
    const { Service = '', Reason = '' } = outcome
    const logs = Service && `See why: shoal service logs ${Service}\n`
    faults.push(
      `${stack} is not up with it: ${`${Service} ${Reason}`.trim()}\n${logs}To go back: shoal stack rollback ${stack}`,
    )
  }
  return faults
}

/** @returns undefined, after a note, if the revision is replaced or has not ended in time */
async function awaitOutcome(context: CliContext, stack: string, number: number): Promise<RolloutOutcome | undefined> {
  const { clock, signal } = context
  const noteAtMs = clock.monotonicMs() + NOTE_AFTER_MS
  let hasNoted = false
  const ended = async (): Promise<{ readonly outcome: RolloutOutcome | undefined } | undefined> => {
    const { Outcome: outcome } = (await readRevisions(context, stack)).find(each => each.Number === number) ?? {}
    if (outcome?.State !== 'running') return { outcome }
    if (hasNoted || clock.monotonicMs() < noteAtMs) return undefined
    hasNoted = true
    return void printError(context, `Waiting for the services and addresses of ${stack}`)
  }
  const { outcome } =
    (await poll(() => reconnecting(context, ended), { clock, signal, intervalMs: POLL_MS, timeoutMs: CHECK_MS_MAX })) ??
    {}
  if (outcome?.State === 'succeeded' || outcome?.State === 'failed') return outcome
  printError(context, `WARNING: the addresses of ${stack} were not checked; see shoal stack history ${stack}`)
  return undefined
}

function versionsOf({ Spec }: Task): readonly (string | undefined)[] {
  const { Secrets, Configs } = Spec?.ContainerSpec ?? {}
  return [...(Secrets ?? []).map(({ SecretID }) => SecretID), ...(Configs ?? []).map(({ ConfigID }) => ConfigID)]
}
