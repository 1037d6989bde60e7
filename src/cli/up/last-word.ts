import type { Service } from '../../api/engine/swarm-json.ts'
import type { Outcome } from './roll-out.ts'

/**
 * The state of a stack when `shoal up` ends, to follow its name.
 * @param servers names of the services that have an address, and so are not meant to exit
 */
export function stateText(
  outcome: Pick<Outcome, 'paused' | 'isIdle' | 'services'>,
  all: readonly Service[],
  { hasWaited, servers }: { readonly hasWaited: boolean; readonly servers: readonly string[] },
): { readonly text: string; readonly isDown?: true } {
  if (!hasWaited && !outcome.isIdle) return { text: 'is being deployed' }
  const services = all.filter(({ Spec }) => outcome.services.includes(Spec?.Name ?? ''))
  const updates = services.map(({ UpdateStatus }) => UpdateStatus?.State ?? '')
  if (outcome.paused.length > 0 || updates.some(state => state.endsWith('paused'))) return { text: 'is paused' }
  if (!hasWaited && updates.some(state => ['updating', 'rollback_started'].includes(state)))
    return { text: 'is being deployed' }
  const short = services.flatMap(({ Spec, ServiceStatus }) => {
    const { RunningTasks: running = 0, DesiredTasks: desired = 0 } = ServiceStatus ?? {}
    const isJob = Spec?.Mode?.ReplicatedJob != null || Spec?.Mode?.GlobalJob != null
    const mayExit = ['none', 'on-failure'].includes(Spec?.TaskTemplate?.RestartPolicy?.Condition ?? '')
    const isOneShot = isJob || (mayExit && !servers.includes(Spec?.Name ?? ''))
    return running < desired && !isOneShot ? `${Spec?.Name} runs ${running} of ${desired} tasks` : []
  })
  if (short.length > 0) return { text: `is deployed, but ${short.join(', ')}`, isDown: true }
  return { text: outcome.isIdle ? 'is up to date' : 'is up' }
}
