import { openDriver, SSH_DRIVER } from '../../../machine/drivers/driver-table.ts'
import { KnownMachines, urlOf, type KnownMachine } from '../../../machine/known-machines.ts'
import { onAll } from '../../../machine/machine-deps.ts'
import { machineStatus } from '../../../machine/machine-status.ts'
import { parseSshTarget } from '../../../machine/ssh/ssh-target.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { count, text, texts, toggle, type FlagValues } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { DRIVER_FLAGS, driverOptions, pairOf } from './driver-flags.ts'
import { machineDeps } from './machine-deps.ts'
import { activeMachine, STATUS_TIMEOUT_SECONDS } from './show.ts'

const EXIT_UNREACHABLE = 2
const FILTERS = { name: 'Name', driver: 'DriverName', state: 'State', cluster: 'Cluster', role: 'Role' } as const
const FLAGS = {
  ...DRIVER_FLAGS,
  filter: texts(`Filter the list by ${Object.keys(FILTERS).join(', ')}: KEY=VALUE`, { value: 'filter' }),
  format: text(FORMAT_HELP, { short: 'f' }),
  'left-over': toggle('List orphaned cloud resources: created by Shoal, but part of no known machine'),
  quiet: toggle('Only show names', { short: 'q' }),
  timeout: count(`Seconds to wait for each machine (default ${STATUS_TIMEOUT_SECONDS})`, { short: 't' }),
}
const COLUMNS = [
  ['NAME', 'Name'],
  ['ACTIVE', 'Active'],
  ['CLUSTER', 'Cluster'],
  ['DRIVER', 'DriverName'],
  ['STATE', 'State'],
  ['ROLE', 'Role'],
  ['ADDRESS', 'Address'],
  ['SHOAL', 'Version'],
  ['CLOCK', 'Clock'],
  ['PRICE', 'Price'],
  ['ERRORS', 'Error'],
] as const

export const MACHINE_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal machine ls', 'shoal machine ls --filter state=running'],
  words: [0, 0],
  flags: FLAGS,
  run: async (context, { flags, given }) => {
    const forMachines = ['filter', 'timeout']
    const misplaced = (flags['left-over'] ? forMachines : Object.keys(DRIVER_FLAGS)).find(name => given.has(name))
    if (misplaced !== undefined)
      throw badUsage(`--${misplaced} ${flags['left-over'] ? 'cannot be combined with' : 'needs'} --left-over`)
    const machines = new KnownMachines(context.environment).list()
    if (flags['left-over']) return listLeftOver(context, machines, flags)
    const filters = flags.filter.map(readFilter)
    if (flags.quiet && filters.length === 0) return print(context, machines.map(({ Name }) => Name).join('\n'))
    const active = await activeMachine(context)
    const all = await onAll(machines, async machine => ({
      Name: machine.Name,
      Active: machine.Name === active ? '*' : '-',
      Cluster: machine.Cluster ?? '',
      DriverName: machine.Driver,
      Address: parseSshTarget(machine.SSH).host,
      URL: urlOf(machine),
      Price: machine.Price ?? '',
      ...(await machineStatus(machine, (flags.timeout ?? STATUS_TIMEOUT_SECONDS) * 1000, machineDeps(context))),
    }))
    // As in Docker: values of one key are alternatives, and all keys must match.
    const rows = all.filter(row =>
      filters.every(([field]) =>
        filters.some(([otherField, value]) => otherField === field && row[field].toLowerCase() === value),
      ),
    )
    print(context, renderList({ columns: COLUMNS, rows }, { ...flags, idField: 'Name' }))
    // With --quiet or a state filter, unreachable machines are a normal result and do not set the exit status.
    const allowsUnreachable = flags.quiet || filters.some(([field]) => field === 'State')
    if (!allowsUnreachable && rows.some(({ State }) => State === 'Timeout' || State === 'Error'))
      context.setExitCode(EXIT_UNREACHABLE)
  },
})

function readFilter(text: string): readonly [(typeof FILTERS)[keyof typeof FILTERS], string] {
  const [key, value] = pairOf('filter', text)
  if (!Object.hasOwn(FILTERS, key)) throw badUsage(`unknown filter "${key}": use ${Object.keys(FILTERS).join(', ')}`)
  return [FILTERS[key as keyof typeof FILTERS], value.toLowerCase()]
}

async function listLeftOver(
  context: CliContext,
  machines: readonly KnownMachine[],
  flags: FlagValues<typeof FLAGS>,
): Promise<void> {
  const named = flags.driver === undefined ? machines : [{ Driver: flags.driver, Options: driverOptions(flags) }]
  const providerConfigs = new Map(
    named
      .filter(({ Driver }) => Driver !== SSH_DRIVER)
      .map(each => [JSON.stringify([each.Driver, each.Options]), each]),
  )
  if (providerConfigs.size === 0) throw badUsage('no known machine has a provider: name one with --driver')
  const found = await onAll([...providerConfigs.values()], async ({ Driver, Options = {} }) => {
    const resources = await (await openDriver(Driver, context)).listTagged(Options, context.signal)
    // A resource with an empty machine name is orphaned only if no known machine uses this driver.
    return resources
      .filter(({ machine }) => !machines.some(known => known.Driver === Driver && [known.Name, ''].includes(machine)))
      .map(({ kind, id, machine }) => ({ Driver, Kind: kind, ID: id, Machine: machine }))
  })
  const rows = [...new Map(found.flat().map(row => [JSON.stringify(row), row])).values()]
  const columns = [
    ['DRIVER', 'Driver'],
    ['KIND', 'Kind'],
    ['ID', 'ID'],
    ['MACHINE', 'Machine'],
  ] as const
  print(context, renderList({ columns, rows }, flags))
}
