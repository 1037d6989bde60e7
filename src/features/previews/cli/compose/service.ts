import { labelsForPorts, portSourceLabels } from '../../../../api/engine/port-sources.ts'
import type { TextMap } from '../../../../compose/model-parts.ts'
import type { MountModel, ServiceModel } from '../../../../compose/model-service.ts'
import { mapValues, omit, type PreviewRewriteContext } from './context.ts'
import { withoutBackupLabels } from './labels.ts'
import { looksLikeCredentials, isSharedWithProduction, sharingHint } from './objects.ts'

/** Host paths that a preview may mount read-only: they are the same on every host and hold no user data. */
const HARMLESS_PATHS = /^\/(?:etc\/(?:localtime|timezone|ssl\/certs)|usr\/share\/zoneinfo)(?:\/[\w+/-]*)?$/
const sharesNamespace = (mode: unknown): boolean => typeof mode === 'string' && /^(?:host$|container:)/.test(mode)
const isTrueOrNonEmpty = (value: unknown): boolean => value === true || (Array.isArray(value) && value.length > 0)
/** Service keys that give access to the host, and so to production's containers and data. */
const HOST_ACCESS_CHECKS: { readonly [Key in keyof ServiceModel]?: (value: ServiceModel[Key]) => boolean } = {
  privileged: isTrueOrNonEmpty,
  use_api_socket: isTrueOrNonEmpty,
  devices: isTrueOrNonEmpty,
  device_cgroup_rules: isTrueOrNonEmpty,
  pid: sharesNamespace,
  ipc: sharesNamespace,
  uts: sharesNamespace,
  cgroup: sharesNamespace,
  cgroupns_mode: sharesNamespace,
  network_mode: mode => sharesNamespace(mode) || mode === 'bridge',
}

/** Restricts a service to one replica, no published ports and no host access. Its labels are already rewritten. */
export function previewService(context: PreviewRewriteContext, name: string, service: ServiceModel): ServiceModel {
  for (const [key, opensHost] of Object.entries(HOST_ACCESS_CHECKS)) {
    const path = ['services', name, key]
    if ((opensHost as (value: unknown) => boolean)(service[key as keyof ServiceModel]) && !context.isOverridden(path))
      context.addError(
        path,
        `this reaches production on the same host; ${sharingHint(context)}, or write "${key}: !reset" there`,
      )
  }
  return {
    ...withAtMostOneReplica(context, name, withoutPorts(context, name, service)),
    ...(service.volumes && { volumes: service.volumes.map((mount, at) => previewMount(context, name, at, mount)) }),
    ...(service.networks && {
      networks: mapValues(service.networks, attachment => omit(attachment, key => /^ipv[46]_address$/.test(key))),
    }),
  }
}

function withoutPorts(context: PreviewRewriteContext, name: string, service: ServiceModel): ServiceModel {
  const { ports = [], ...rest } = service
  const kept = ports.filter((_, at) => context.isOverridden(['services', name, 'ports', at]))
  if (kept.length < ports.length) context.noteChange('no published ports', name)
  return withoutStalePortLabels(kept.length === 0 ? rest : { ...rest, ports: kept })
}

/** Leaves out the labels that restrict ports which the service no longer publishes. */
function withoutStalePortLabels(service: ServiceModel): ServiceModel {
  const { labels, deploy, ports = [] } = service
  const published = ports.map(port => port.published ?? 0)
  const cut = (all: TextMap): TextMap => ({
    ...omit(all, label => label in portSourceLabels(all)),
    ...labelsForPorts(all, published),
  })
  return {
    ...service,
    ...(labels && { labels: cut(labels) }),
    ...(deploy?.labels && { deploy: { ...deploy, labels: cut(deploy.labels) } }),
  }
}

function withAtMostOneReplica(context: PreviewRewriteContext, name: string, service: ServiceModel): ServiceModel {
  const { scale, deploy = {}, ...rest } = service
  const isOverridden = (key: 'replicas' | 'mode'): boolean =>
    deploy[key] !== undefined && context.isOverridden(['services', name, 'deploy', key])
  const enables = 'swarm.cronjob.enable'
  const hadSchedule = /^(?:t|true|1)$/i.test(context.model.services[name]?.deploy?.labels?.[enables]?.trim() ?? '')
  const { mode = 'replicated', replicas = scale ?? 1 } = deploy
  if (scale !== undefined && context.isOverridden(['services', name, 'scale'])) return service
  if (isOverridden('mode') && mode.startsWith('global')) return service
  // Scale a cron job to 0: without its schedule it would start at once, and restart after each exit.
  if (hadSchedule && deploy.labels?.[enables] === undefined && !isOverridden('replicas'))
    return { ...rest, deploy: { ...deploy, mode: 'replicated', replicas: 0 } }
  const wanted = isOverridden('replicas') ? replicas : Math.min(replicas, 1)
  if (wanted !== replicas || mode.startsWith('global')) context.noteChange('one replica', name)
  else return service
  return { ...rest, deploy: { ...deploy, mode: mode.replace('global', 'replicated'), replicas: wanted } }
}

function previewMount(context: PreviewRewriteContext, service: string, at: number, mount: MountModel): MountModel {
  const { type, source = '', volume } = mount
  const path = ['services', service, 'volumes', at]
  const instead = `mount a volume or another file at ${mount.target ?? ''} there`
  const isOverridden = context.isOverridden(path)
  if (type === 'bind' && !isOverridden && looksLikeCredentials(source))
    context.addError(path, `by its name, this has production's values; ${sharingHint(context)}, or ${instead}`)
  else if (
    (type === 'bind' || type === 'npipe') &&
    !isOverridden &&
    !isProjectFile(mount) &&
    !isHarmlessHostMount(mount)
  )
    context.addError(path, `production has this path of the host too; ${sharingHint(context)}, or ${instead}`)
  if (type === 'cluster' && source.startsWith('group:') && !isOverridden)
    context.addError(path, `these volumes are production's; ${sharingHint(context)}, or ${instead}`)
  if (type === 'cluster' && !source.startsWith('group:') && !isSharedWithProduction(context, 'volumes', source))
    return { ...mount, type: 'volume' }
  if (volume?.labels === undefined) return mount
  return { ...mount, volume: { ...volume, labels: withoutBackupLabels(context, service, volume.labels) } }
}

/** Whether a bind mount is a project file. These are uploaded with the stack, so the preview has its own copies. */
function isProjectFile({ relative }: MountModel): boolean {
  return relative !== undefined
}

function isHarmlessHostMount({ source = '', read_only: isReadOnly }: MountModel): boolean {
  return isReadOnly === true && HARMLESS_PATHS.test(source)
}
