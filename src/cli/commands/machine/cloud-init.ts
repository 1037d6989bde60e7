import { cloudInit, downloadsOf, type CloudInitOptions } from '../../../machine/cloud-init.ts'
import { connectToManager } from '../../../machine/cluster.ts'
import { KnownMachines } from '../../../machine/known-machines.ts'
import { Release } from '../../../machine/release/release.ts'
import { onlyCluster } from '../../../machine/steps/find-cluster.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { subnetFlag } from './add-flags.ts'
import { machineDeps } from './machine-deps.ts'

export const MACHINE_CLOUD_INIT = command({
  usage: '[OPTIONS]',
  examples: ['shoal machine cloud-init --package-url https://example.com/shoal.deb > user-data'],
  words: [0, 0],
  flags: {
    cluster: text('Cluster to join with --with-token (default: the only known one)'),
    manager: toggle('With --with-token: join as a manager'),
    'package-sha256': text('SHA-256 checksum that the package must have; required for http://', { value: 'hex' }),
    'package-url': text("Address of the .deb or .rpm that the host installs (default: this version's release)", {
      value: 'url',
    }),
    private: subnetFlag("Open the cluster's ports for this subnet in the host's firewall"),
    'with-token': toggle('Include a join token, which containers of the host may read from the metadata service'),
    worker: toggle('With --with-token: join as a worker (the default)'),
  },
  run: async (context, { flags }) => {
    if (flags.manager && flags.worker) throw badUsage('use only one of --manager and --worker')
    const downloads = await readDownloads(context, flags['package-url'], flags['package-sha256'])
    const role = flags.manager ? 'manager' : 'worker'
    const join = flags['with-token'] ? await readJoin(context, flags.cluster, role) : undefined
    print(context, cloudInit({ downloads, subnet: flags.private, join }))
    context.stderr.write(
      join === undefined
        ? `When the host is up: shoal machine add${flags.manager || flags.worker ? ` --${role}` : ''} USER@HOST\n`
        : `The file has a join token. When the hosts have joined: docker swarm join-token --rotate ${role}\n`,
    )
  },
})

async function readDownloads(context: CliContext, url = '', sha256?: string): Promise<CloudInitOptions['downloads']> {
  const release = url === '' && sha256 === undefined ? Release.forThisBuild(context) : undefined
  if (release !== undefined) return downloadsOf(release)
  if (!/^https?:\/\/[!-~]+$/.test(url)) throw badUsage('--package-url must be the https:// address of a package')
  if (sha256 === undefined ? url.startsWith('http:') : !/^[0-9a-f]{64}$/i.test(sha256))
    throw badUsage('--package-sha256 must be the checksum of the package: sha256sum shoal_*.deb')
  return [{ kind: 'any', url, sha256 }]
}

async function readJoin(
  context: CliContext,
  requestedCluster: string | undefined,
  role: string,
): Promise<CloudInitOptions['join']> {
  const known = new KnownMachines(context.environment)
  const cluster = requestedCluster ?? onlyCluster(known)
  await using manager = await connectToManager(cluster, known.membersOf(cluster), machineDeps(context))
  const [{ JoinTokens }, nodes] = [await manager.api().get('/swarm'), await manager.api().get('/nodes')]
  return {
    token: (role === 'manager' ? JoinTokens?.Manager : JoinTokens?.Worker) ?? '',
    managers: nodes.flatMap(({ ManagerStatus }) => ManagerStatus?.Addr ?? []),
  }
}
