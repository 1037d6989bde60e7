import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import type { ApiClient } from '../../../client/api-client.ts'
import { reportLosses } from '../../../features/node-loss/cli.ts'
import { UnfinishedError } from '../../../base/unfinished.ts'
import { addMachines, type NewMachine } from '../../../machine/add-machines.ts'
import { createMachines, describeBilled } from '../../../machine/create-machines.ts'
import { SSH_DRIVER } from '../../../machine/drivers/driver-table.ts'
import { KnownMachines } from '../../../machine/known-machines.ts'
import { machineProblem, throwIfProblems, type MachineDeps } from '../../../machine/machine-deps.ts'
import { prepareOrders, type Orders } from '../../../machine/order-machines.ts'
import { Logins } from '../../../machine/ssh/ssh-host.ts'
import { onlyCluster } from '../../../machine/steps/find-cluster.ts'
import { Packages } from '../../../machine/steps/packages.ts'
import { confirm, isInteractive } from '../../ask.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command, type Input } from '../../command/command.ts'
import { badUsage } from '../../command/parse.ts'
import { ADD_FLAGS, daemonSettings } from './add-flags.ts'
import { driverOptions } from './driver-flags.ts'
import { keyFileOf, machineDeps, RUN_AGAIN } from './machine-deps.ts'

const MACHINES_MAX = 1_000
const CHECK_PASSED_MESSAGE = 'Nothing is in the way, and nothing was changed.'
const KEY_FOR_DOCKER = 'shoal remembers the key. For docker, add it to your agent (ssh-add) or to ~/.ssh/config.\n'
const DRIVER_ONLY_FLAGS = ['count', 'driver-opt', 'image', 'region', 'size']

export const MACHINE_ADD = command({
  usage: '[OPTIONS] [USER@HOST[:PORT] | NAME]...',
  examples: [
    'shoal machine add root@192.0.2.11 root@192.0.2.12 root@192.0.2.13',
    'shoal machine add --worker -i key.pem ubuntu@192.0.2.14',
    'shoal machine add --driver hetzner --count 3  # creates three paid servers',
  ],
  words: [0, MACHINES_MAX],
  flags: ADD_FLAGS,
  run: async (context, input) => {
    const { flags } = input
    if ([flags.manager, flags.worker, flags.alone].filter(Boolean).length > 1)
      throw badUsage('use only one of --manager, --worker and --alone')
    const deps = machineDeps(context)
    using packages = new Packages(flags.package, deps)
    let [hasRisks, hasBegun] = [false, false]
    const options = {
      confirm: async () => {
        hasRisks = true
        if (!flags.yes && !flags.check) await confirmRisks(context)
      },
      onBegin: () => (hasBegun = true),
      onFormed: async (api: ApiClient, cluster: string) =>
        reportLosses(api, (node, text) => deps.report(node ?? cluster, 'if lost', text)),
      clusterName: flags.cluster,
      isAlone: flags.alone,
      isCheck: flags.check,
      besideDocker: flags['beside-docker'],
      openFirewall: flags['open-firewall'],
      packages,
      privateSubnet: flags.private,
      swarmPort: flags['swarm-port'],
      dataPathPort: flags['data-path-port'],
      addressPools: flags['default-addr-pool'].flatMap(text => text.split(',')),
      daemonSettings: daemonSettings(flags),
    }
    const role: NewMachine['role'] = flags.manager ? 'manager' : flags.worker ? 'worker' : undefined
    await using logins = new Logins(deps)
    let orders: Orders | undefined
    try {
      const { driver = SSH_DRIVER } = flags
      if (driver !== SSH_DRIVER) {
        const request = { ...options, driver, role, options: driverOptions(flags), keyFile: flags['ssh-key'] }
        // Ordering only runs checks and gets price quotes. Nothing is created before `createMachines`.
        orders = await prepareOrders(newNames(input, deps), request, deps)
        if (flags.check) return print(context, CHECK_PASSED_MESSAGE)
        hasBegun = true
      }
      const machines = await (orders ? createMachines(orders, logins, deps) : logIn(input, logins, deps))
      const withRoles = machines.map((machine): NewMachine => ({ ...machine, role }))
      const cluster = await addMachines(withRoles, options, deps)
      if (flags.check) return endCheck(context, hasRisks)
      const next = cluster === undefined ? `${machines[0]?.host.hostname ?? ''} ps` : `${cluster} node ls`
      const hasKeyFile = machines.some(({ host }) => host.target.keyFile !== undefined)
      print(context, `\n${hasKeyFile ? KEY_FOR_DOCKER : ''}Next: shoal --context ${next}`)
    } catch (error) {
      const billed = orders === undefined ? '' : describeBilled(orders, deps)
      if (deps.signal.aborted && !flags.check) throw new UnfinishedError(error, `${RUN_AGAIN}\n${billed}`.trimEnd())
      if (hasCode(error, 'not-confirmed') && billed === '') throw error
      if (!hasBegun) throw hasCode(error, 'machine-problems') ? machineProblem(`\n${messageOf(error)}`) : error
      if (!hasCode(error, 'machine-problems', 'ssh-command-failed') && billed === '') throw error
      const again = hasCode(error, 'not-confirmed', 'bad-daemon-config')
        ? ''
        : 'Then run the same command again: it goes on where it stopped.\n'
      throw machineProblem(`\n${messageOf(error)}\n\n${again}${billed}`.trimEnd())
    }
  },
})

/** @throws ShoalError `not-confirmed` */
async function confirmRisks(context: CliContext): Promise<void> {
  if (isInteractive(context) && (await confirm(context, 'Go on anyway?'))) return
  throw new ShoalError(
    'failed-precondition',
    'not-confirmed',
    'no host was added; to accept the risks above, add --yes',
  )
}

function endCheck(context: CliContext, hasRisks: boolean): void {
  print(
    context,
    hasRisks ? 'Adding the hosts would ask about the risks above. Nothing was changed.' : CHECK_PASSED_MESSAGE,
  )
  if (hasRisks) context.setExitCode(2)
}

/** Tries all hosts, so that one run names every login that fails. */
async function logIn(
  { words, given, flags }: Input<typeof ADD_FLAGS>,
  logins: Logins,
  { environment, signal }: MachineDeps,
): Promise<readonly NewMachine[]> {
  const misplaced = DRIVER_ONLY_FLAGS.find(name => given.has(name))
  if (misplaced !== undefined) throw badUsage(`--${misplaced} needs --driver`)
  if (words.length === 0) throw badUsage('name the hosts, such as root@192.0.2.11, or a provider with --driver')
  const known = new KnownMachines(environment)
  const targets = [...new Set(words)].map(word => known.loginFor(word, keyFileOf(flags['ssh-key'])))
  const machines: NewMachine[] = []
  const problems: string[] = []
  for (const target of targets)
    try {
      machines.push({ host: await logins.open(target) })
    } catch (error) {
      signal.throwIfAborted()
      if (hasCode(error, 'program-missing')) throw error
      problems.push(messageOf(error))
    }
  throwIfProblems(problems)
  return machines
}

function newNames({ words, flags }: Input<typeof ADD_FLAGS>, { environment }: MachineDeps): readonly string[] {
  const { count = 0 } = flags
  if (words.length > 0 === count > 0) throw badUsage('give the new machines names, or their number with --count')
  if (count > MACHINES_MAX) throw badUsage(`--count is at most ${MACHINES_MAX}`)
  if (count === 0) return [...new Set(words)]
  const cluster = flags.cluster ?? onlyCluster(new KnownMachines(environment))
  return Array.from({ length: count }, (_, at) => `${cluster}-${at + 1}`)
}
