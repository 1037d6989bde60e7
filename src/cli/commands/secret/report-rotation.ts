/** Says which services have the new value of a secret or config, and waits for those that are being restarted. */
import type { RotationAnswer, SecretSpec, Task } from '../../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { waitForConvergence } from '../../output/convergence.ts'

interface Rotation {
  readonly kind: 'secret' | 'config'
  readonly spec: SecretSpec
  readonly answer: RotationAnswer | undefined
}

/** @throws ShoalError `managers-outdated`; `service-update-stopped` if a service has an old value despite `restart` */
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
  for (const service of answer.Services) if (service.Note !== '') printError(context, `${service.Name} ${service.Note}`)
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
  if (failed.length === 0) return
  const message = `the new value of the ${kind} ${Name} is stored, but has not reached ${failed.join(', ')}`
  throw new ShoalError('failed-precondition', 'service-update-stopped', message)
}

function versionsOf({ Spec }: Task): readonly (string | undefined)[] {
  const { Secrets, Configs } = Spec?.ContainerSpec ?? {}
  return [...(Secrets ?? []).map(({ SecretID }) => SecretID), ...(Configs ?? []).map(({ ConfigID }) => ConfigID)]
}
