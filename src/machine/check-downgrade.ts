/** Finds the services that an older version cannot start or route to, so that a downgrade would end in an outage. */
import { createReadStream } from 'node:fs'
import type { ContainerSpec } from '../api/engine/swarm-json.ts'
import { versionSupports, type Ability } from '../api/swarm/capability.ts'
import { ownerIn } from '../api/swarm/host/sidecars.ts'
import { ASSETS_LABEL } from '../api/swarm/http/own-assets.ts'
import type { Labels } from '../api/swarm/labels/label-values.ts'
import { variableOfJson } from '../api/swarm/secret-variables.ts'
import type { ApiClient } from '../client/api-client.ts'
import type { Family } from '../base/host-needs.ts'
import { TEXT as PACKAGE_VERSION } from './scripts/package-version.sh.js'
import type { SshHost } from './ssh/ssh-host.ts'
import { withArguments } from './ssh/with-arguments.ts'

interface Need {
  /** An ability of the first version that has it. */
  readonly ability: Ability
  readonly isUsedBy: (container: ContainerSpec, labels: Labels) => boolean
  /** The ingress needs it, on any node. Otherwise only the service's tasks do. */
  readonly isOfRoutes?: boolean
  readonly what: string
  readonly remedy: string
}

const NEEDS: readonly Need[] = [
  {
    ability: 'secret-variables',
    isUsedBy: ({ Secrets }) => (Secrets ?? []).some(reference => variableOfJson(reference) !== undefined),
    what: 'a secret variable',
    remedy: 'Mount the secret as a file, or set a plain variable',
  },
  {
    ability: 'service-groups',
    isUsedBy: ({ HostConfig: host }) => [host?.NetworkMode, host?.PidMode, host?.IpcMode].some(mode => ownerIn(mode)),
    what: "another service's namespace",
    remedy: 'Remove service:NAME from its network_mode, pid and ipc',
  },
  {
    ability: 'service-groups',
    isUsedBy: ({ Command, Args }) => Command?.length === 1 && Command[0] === '' && (Args ?? []).length === 0,
    what: 'an empty entrypoint and no command',
    remedy: "Give it the image's command",
  },
  {
    ability: 'kept-assets',
    isUsedBy: (_, labels) => ASSETS_LABEL in labels,
    isOfRoutes: true,
    what: `the label ${ASSETS_LABEL}`,
    remedy: 'Remove the label, or assets from its x-shoal-http',
  },
]

export interface VersionChange {
  readonly nodeId: string
  readonly from: string
  /** Called only if a service is at risk, since it may take an upload. */
  readonly to: () => Promise<string>
}

/** A sentence for each service that the changes would break. A manager may lead, and so concerns all services. */
export async function downgradeProblems(api: ApiClient, changes: readonly VersionChange[]): Promise<readonly string[]> {
  const uses = (await api.get('/services')).flatMap(service =>
    NEEDS.filter(({ isUsedBy }) =>
      isUsedBy(service.Spec?.TaskTemplate?.ContainerSpec ?? {}, service.Spec?.Labels ?? {}),
    ).map(need => ({
      service,
      need,
    })),
  )
  if (uses.length === 0) return []
  const nodes = await api.get('/nodes')
  const tasks = (await api.get('/tasks')).filter(({ DesiredState }) => DesiredState === 'running')
  const problems = new Set<string>()
  for (const { nodeId, from, to } of changes) {
    const isManager = nodes.some(({ ID, Spec }) => ID === nodeId && Spec?.Role === 'manager')
    for (const { service, need } of uses) {
      const runsThere = tasks.some(({ ServiceID, NodeID }) => ServiceID === service.ID && NodeID === nodeId)
      if (!(isManager || runsThere || need.isOfRoutes) || !versionSupports(from, need.ability)) continue
      const version = await to()
      const harm = need.isOfRoutes ? 'would not serve its routes' : 'could not start it again'
      if (!versionSupports(version, need.ability))
        problems.add(`${service.Spec?.Name} has ${need.what}, so ${version} ${harm}. ${need.remedy}`)
    }
  }
  return [...problems]
}

/** A host reads the version, since a file's name need not have it, and this computer may lack dpkg and rpm. */
export async function versionOfPackage(host: Pick<SshHost, 'run'>, family: Family, file: string): Promise<string> {
  return host.run(withArguments(PACKAGE_VERSION, family), { input: createReadStream(file) })
}
