import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { printable } from '../../../base/text/printable.ts'
import { KnownMachines, type KnownMachine } from '../../../machine/known-machines.ts'
import type { MachineDeps } from '../../../machine/machine-deps.ts'
import { onlyCluster } from '../../../machine/steps/find-cluster.ts'
import type { CliContext } from '../../cli-context.ts'
import { texts } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'

const NAME_WIDTH = 12
const STEP_WIDTH = 8

export const RUN_AGAIN = 'Run the same command again: it continues where it stopped.'

export const PACKAGE_FLAG = texts(
  'The .deb or .rpm to install, one for each kind of host (default: in this directory, installed, downloaded or built)',
  { value: 'file' },
)

export function machineDeps({ environment, clock, signal, stdout }: CliContext): MachineDeps {
  return {
    environment,
    clock,
    signal,
    report: (machine, step, text) =>
      stdout.write(`${machine.padEnd(NAME_WIDTH)} ${step.padEnd(STEP_WIDTH)} ${printable(text)}\n`),
  }
}

/** The absolute path of `--ssh-key`, since later commands run in other folders. */
export function keyFileOf(given: string | undefined): string | undefined {
  if (given !== undefined && !existsSync(given)) throw badUsage(`--ssh-key: ${given} does not exist`)
  return given === undefined ? undefined : resolve(given)
}

/** The machine of that name; without a name, the only one. */
export function namedMachine({ environment }: CliContext, name: string | undefined): KnownMachine {
  const known = new KnownMachines(environment)
  if (name !== undefined) return known.get(name)
  const [only, ...others] = known.list()
  if (only === undefined || others.length > 0) throw badUsage('name a machine: "shoal machine ls" lists them')
  return only
}

/** A cluster's name stands for all its machines. */
export function namedMachines({ environment }: CliContext, names: readonly string[]): readonly KnownMachine[] {
  const known = new KnownMachines(environment)
  const all = names.flatMap(name => (known.membersOf(name).length > 0 ? known.membersOf(name) : [known.get(name)]))
  return [...new Map(all.map(machine => [machine.Name, machine])).values()]
}

/**
 * The named machines. Without names: all machines of the only known cluster, or the only machine if there is no
 * cluster.
 */
export function namedOrAllMachines(context: CliContext, names: readonly string[]): readonly KnownMachine[] {
  if (names.length > 0) return namedMachines(context, names)
  const known = new KnownMachines(context.environment)
  return known.clusters().length > 0 ? namedMachines(context, [onlyCluster(known)]) : [namedMachine(context, undefined)]
}
