import { createReadStream } from 'node:fs'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { withInterruptNote } from '../../../base/unfinished.ts'
import type { AdoptDeps } from '../../../machine/adopt/adopt-host.ts'
import { adoptSwarm, returnSwarm } from '../../../machine/adopt/adopt-swarm.ts'
import { finishSwarm } from '../../../machine/adopt/finish-swarm.ts'
import { adoptHostOf, setUpShoal } from '../../../machine/adopt/over-ssh.ts'
import { KnownMachines } from '../../../machine/known-machines.ts'
import { Logins, type SshHost } from '../../../machine/ssh/ssh-host.ts'
import { askHidden, confirm } from '../../ask.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command, type Input } from '../../command/command.ts'
import { count, duration, text, texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { registryAuth } from '../../registry/pull-image.ts'
import { machineDeps, PACKAGE_FLAG, RUN_AGAIN } from '../machine/machine-deps.ts'

const TIMEOUT_MS = 120_000
/** Larger than any swarm's secret limit. Keeps a wrong path, such as a device, from being read forever. */
const SECRET_BYTES_MAX = 1024 * 1024

const MOVE_FLAGS = {
  cluster: text('Name of the new cluster and its context (default swarm)'),
  'data-path-port': count("UDP port for Shoal's overlay network traffic (default 4790)"),
  'default-addr-pool': texts("Address pool for Shoal's new overlay networks (default 10.200.0.0/16)"),
  'open-firewall': toggle("Open Shoal's ports between the hosts in ufw, firewalld or nftables"),
  package: PACKAGE_FLAG,
  'read-secrets': toggle('Allow a task in the Docker swarm to read the secrets that --secret does not give'),
  secret: texts('File with the data of a secret: NAME=FILE'),
  'swarm-port': count("TCP port of Shoal's managers (default 2378)"),
  'with-registry-auth': toggle('Send your registry credentials to the nodes that pull the images'),
}
const FLAGS = {
  ...MOVE_FLAGS,
  back: toggle('Return adopted stacks to Docker, with their current data'),
  check: toggle('Show the plan, and change nothing'),
  finish: toggle('Make every dockerd leave its swarm, and disable it; there is no way back after this'),
  stack: texts('Move only this stack, or this service without a stack'),
  timeout: duration('Wait this long for the services of a stack to start (default 2m)'),
  yes: toggle('Do not ask for confirmation', { short: 'y' }),
}

export const SWARM_ADOPT = command({
  usage: '[OPTIONS] USER@HOST[:PORT]...',
  examples: [
    'shoal swarm adopt --check root@192.0.2.11 root@192.0.2.12 root@192.0.2.13',
    'shoal swarm adopt --read-secrets --stack shop root@192.0.2.11 root@192.0.2.12 root@192.0.2.13',
  ],
  words: [1],
  flags: FLAGS,
  run: async (context, input) =>
    withInterruptNote(context.signal, input.flags.check ? '' : RUN_AGAIN, async () => adopt(context, input)),
})

async function adopt(context: CliContext, input: Input<typeof FLAGS>): Promise<void> {
  const { words, flags } = input
  checkUsage(input)
  const secrets = await readSecretFiles(flags.secret)
  const known = new KnownMachines(context.environment)
  const targets = words.map(word => known.loginFor(word))
  await using logins = new Logins(machineDeps(context))
  const sshHosts = new Set<SshHost>()
  for (const target of targets) sshHosts.add(await logins.open(target))
  const hosts = [...sshHosts].map(adoptHostOf)
  const deps: AdoptDeps = {
    clock: context.clock,
    signal: context.signal,
    report: line => print(context, line),
    timeoutMs: flags.timeout === undefined ? TIMEOUT_MS : flags.timeout / 1e6,
    registryHeaders: async image =>
      (flags['with-registry-auth'] ? (await registryAuth(context, image)).headers : undefined) ?? {},
  }
  const selection = {
    stacks: flags.stack,
    isCheck: flags.check,
    confirm: async (question: string) => (flags.yes ? undefined : askToGoOn(context, question)),
  }
  if (flags.back) return await returnSwarm(hosts, selection, deps)
  if (flags.finish) return await finishSwarm(hosts, selection, deps)
  const pools = flags['default-addr-pool'].flatMap(pool => pool.split(','))
  const setUpOptions = {
    clusterName: flags.cluster,
    packageFiles: flags.package,
    openFirewall: flags['open-firewall'],
  }
  let cluster: string | undefined
  await adoptSwarm(
    hosts,
    {
      ...selection,
      cluster: {
        swarmPort: flags['swarm-port'],
        dataPathPort: flags['data-path-port'],
        addressPools: pools.length === 0 ? undefined : pools,
      },
      setUp: async plan => {
        cluster = await setUpShoal([...sshHosts], plan, setUpOptions, machineDeps(context))
      },
      secrets,
      mayReadSecrets: flags['read-secrets'],
      askSecret: async name => askSecret(context, name),
    },
    deps,
  )
  if (cluster !== undefined)
    print(
      context,
      `\nDeploy to Shoal from now on: shoal --context ${cluster} stack ls\n` +
        'The same command with --back returns to Docker, and with --finish ends the Docker swarm.',
    )
}

function checkUsage({ flags, given }: Input<typeof FLAGS>): void {
  if (flags.back && flags.finish) throw badUsage('use only one of --back and --finish')
  if (flags.finish && flags.stack.length > 0) throw badUsage('--finish ends the whole Docker swarm: leave out --stack')
  const misplaced = Object.keys(MOVE_FLAGS).find(name => given.has(name))
  if ((flags.back || flags.finish) && misplaced !== undefined)
    throw badUsage(`--${misplaced} has no effect with ${flags.back ? '--back' : '--finish'}`)
  for (const name of ['swarm-port', 'data-path-port'] as const)
    if ((flags[name] ?? 1) < 1 || (flags[name] ?? 1) > 65535) throw badUsage(`--${name} is a port from 1 to 65535`)
  if ((flags.timeout ?? 1) <= 0) throw badUsage('--timeout must be positive')
}

async function readSecretFiles(pairs: readonly string[]): Promise<ReadonlyMap<string, Buffer>> {
  const secrets = new Map<string, Buffer>()
  for (const pair of pairs) {
    // Errors never quote the FILE part: the user may have passed the secret itself by mistake.
    const [, name, file] = /^([^=]+)=(.+)$/s.exec(pair) ?? []
    if (name === undefined || file === undefined) throw badUsage('--secret takes NAME=FILE')
    const chunks: Buffer[] = []
    try {
      for await (const chunk of createReadStream(file, { end: SECRET_BYTES_MAX })) chunks.push(chunk as Buffer)
    } catch (error) {
      throw badUsage(`the file for the secret ${name} cannot be read: ${messageOf(error).split(',')[0] ?? ''}`)
    }
    const data = Buffer.concat(chunks)
    if (data.length === 0 || data.length > SECRET_BYTES_MAX)
      throw badUsage(`the file for the secret ${name} is ${data.length === 0 ? 'empty' : 'larger than 1 MiB'}`)
    secrets.set(name, data)
  }
  return secrets
}

async function askSecret(context: CliContext, name: string): Promise<Buffer | undefined> {
  if (context.stdin.isTTY !== true) return undefined
  const answer = await askHidden(context, `Data of the secret ${name} (one line, stored without a newline): `)
  return answer === '' ? undefined : Buffer.from(answer)
}

async function askToGoOn(context: CliContext, question: string): Promise<void> {
  if (!(await confirm(context, `\n${question}`)))
    throw new ShoalError('cancelled', 'adopt-refused', 'nothing was changed: answer y, or use --yes')
}
