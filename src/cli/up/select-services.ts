/** Applies the arguments and flags of `up` that choose among the file's services. */
import type { Service } from '../../api/engine/swarm-json.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { isPreStartJob } from '../../compose/project/pre-start.ts'
import { badUsage } from '../command/parse.ts'
import { parseScales } from '../service/service-mode.ts'
import { isStopped } from '../service/stopped.ts'
import { nameInFile } from '../stack/stack-services.ts'

type SelectionFlags = Readonly<
  Record<'no-build' | 'no-recreate' | 'no-start' | 'no-deps' | 'force-recreate', boolean> &
    Record<'services' | 'scale', readonly string[]> & { pull: boolean | 'never' }
>

/**
 * The named services, or all if none is named. Includes the one-shot services made from their `pre_start` steps and,
 * with `withDependencies`, all that they depend on.
 * @throws ShoalError `bad-usage`
 */
export function selectServices(
  { services }: StackModel,
  named: readonly string[],
  { withDependencies }: { readonly withDependencies: boolean },
): ReadonlySet<string> {
  const all = Object.keys(services)
  const unknown = named.find(name => !all.includes(name))
  if (unknown !== undefined) throw badUsage(`the file has no service "${unknown}", only ${all.join(', ')}`)
  const selected = new Set(named.length === 0 ? all : named)
  // The loop also visits the services that it adds.
  for (const name of selected)
    for (const other of Object.keys(services[name]?.depends_on ?? {}))
      if (withDependencies || isPreStartJob(other)) selected.add(other)
  return selected
}

/**
 * The selected services. With --no-recreate or --no-start, those that are already deployed and not stopped are left
 * out.
 * @throws ShoalError `bad-usage`
 */
export function servicesToDeploy(
  { stack, model }: Pick<Project, 'stack' | 'model'>,
  deployed: readonly Service[],
  flags: SelectionFlags,
): ReadonlySet<string> {
  if (flags['no-build'] && Object.values(model.services).some(({ build }) => build !== undefined))
    throw badUsage('--no-build: leave it out, since unchanged images come from the cache; or use shoal stack deploy')
  const keepsRunning = flags['no-recreate'] || flags['no-start']
  if (keepsRunning && flags['force-recreate'])
    throw badUsage('--force-recreate cannot be combined with --no-recreate or --no-start')
  const selected = new Set(selectServices(model, flags.services, { withDependencies: !flags['no-deps'] }))
  const running = deployed.filter(({ Spec }) => keepsRunning && !isStopped(Spec)).map(each => nameInFile(stack, each))
  if (running.some(name => parseScales(flags.scale).has(name)))
    throw badUsage('--scale: to scale a running service without updating it, use shoal compose scale')
  for (const name of running) selected.delete(name)
  return selected
}

/**
 * Applies `--scale`, `--pull never` and `--no-deps` to the file.
 * @throws ShoalError `bad-usage` for an unknown service
 */
export function withFlags(
  model: StackModel,
  flags: SelectionFlags,
  { stack, deployed }: { readonly stack: string; readonly deployed: readonly Service[] },
): StackModel {
  const scales = parseScales(flags.scale)
  if (scales.size > 0) selectServices(model, [...scales.keys()], { withDependencies: false })
  const selected = selectServices(model, flags.services, { withDependencies: !flags['no-deps'] })
  const willExist = (name: string): boolean =>
    selected.has(name) || deployed.some(each => nameInFile(stack, each) === name)
  return mapServices(model, (service, name) => {
    const [replicas, awaited] = [scales.get(name), Object.entries(service.depends_on ?? {})]
    // Drop dependencies that `--no-deps` leaves undeployed, or the service would wait for them forever.
    const existing = awaited.filter(([other]) => willExist(other))
    return {
      ...service,
      ...(replicas !== undefined && { scale: undefined, deploy: { ...service.deploy, replicas } }),
      ...(flags.pull === 'never' && service.build === undefined && { pull_policy: 'never' }),
      ...(flags['no-deps'] && existing.length < awaited.length && { depends_on: Object.fromEntries(existing) }),
    }
  })
}
