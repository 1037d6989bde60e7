/** The services that `shoal up SERVICE…` deploys. */
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import { badUsage } from '../command/parse.ts'
import { loadSource } from './load-source.ts'

/** Loads a project. As under Compose, a service that is named is deployed whatever its profile. */
export async function loadNamed(options: LoadOptions, named: readonly string[]): ReturnType<typeof loadSource> {
  if (named.length === 0) return loadSource(options)
  const { services } = await loadStack({ ...options, omitsData: true })
  return loadSource(named.every(name => Object.hasOwn(services, name)) ? options : { ...options, profiles: ['*'] })
}

/** @param named none stands for all @throws ShoalError `bad-usage` */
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
  for (const name of withDependencies ? selected : [])
    for (const other of Object.keys(services[name]?.depends_on ?? {})) selected.add(other)
  return selected
}
