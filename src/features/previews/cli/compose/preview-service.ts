import { labelsForPorts, portSourceLabels } from '../../../../api/engine/port-sources.ts'
import type { TextMap } from '../../../../compose/model-parts.ts'
import type { MountModel, ServiceModel } from '../../../../compose/model-service.ts'
import { withoutDataCare } from './preview-labels.ts'
import { isConfidential, isShared, toShare } from './preview-objects.ts'
import { mapValues, without, type PreviewScope } from './preview-scope.ts'

/** The same on every host, and nobody's data. */
const HARMLESS_PATHS = /^\/(?:etc\/(?:localtime|timezone|ssl\/certs)|usr\/share\/zoneinfo)(?:\/[\w+/-]*)?$/
const isOfHost = (mode: unknown): boolean => typeof mode === 'string' && /^(?:host$|container:)/.test(mode)
const isSet = (value: unknown): boolean => value === true || (Array.isArray(value) && value.length > 0)
/** Keys that open the host, and with it production's containers and data. */
const HOST_ACCESS: { readonly [Key in keyof ServiceModel]?: (value: ServiceModel[Key]) => boolean } = {
  privileged: isSet,
  use_api_socket: isSet,
  devices: isSet,
  device_cgroup_rules: isSet,
  pid: isOfHost,
  ipc: isOfHost,
  uts: isOfHost,
  cgroup: isOfHost,
  cgroupns_mode: isOfHost,
  network_mode: mode => isOfHost(mode) || mode === 'bridge',
}

/** One task, which publishes no port and opens nothing of the host. Its labels are the preview's already. */
export function previewService(scope: PreviewScope, name: string, service: ServiceModel): ServiceModel {
  for (const [key, opensHost] of Object.entries(HOST_ACCESS)) {
    const path = ['services', name, key]
    if ((opensHost as (value: unknown) => boolean)(service[key as keyof ServiceModel]) && !scope.isNamed(path))
      scope.refuse(path, `this reaches production on the same host; ${toShare(scope)}, or write "${key}: !reset" there`)
  }
  return {
    ...withOneTask(scope, name, withoutPorts(scope, name, service)),
    ...(service.volumes && { volumes: service.volumes.map((mount, at) => previewMount(scope, name, at, mount)) }),
    ...(service.networks && {
      networks: mapValues(service.networks, attachment => without(attachment, key => /^ipv[46]_address$/.test(key))),
    }),
  }
}

function withoutPorts(scope: PreviewScope, name: string, service: ServiceModel): ServiceModel {
  const { ports = [], ...rest } = service
  const kept = ports.filter((_, at) => scope.isNamed(['services', name, 'ports', at]))
  if (kept.length < ports.length) scope.tell('no published ports', name)
  return withPortLabels(kept.length === 0 ? rest : { ...rest, ports: kept })
}

/** Leaves out the labels that restrict ports which the service no longer publishes. */
function withPortLabels(service: ServiceModel): ServiceModel {
  const { labels, deploy, ports = [] } = service
  const published = ports.map(port => port.published ?? 0)
  const cut = (all: TextMap): TextMap => ({
    ...without(all, label => label in portSourceLabels(all)),
    ...labelsForPorts(all, published),
  })
  return {
    ...service,
    ...(labels && { labels: cut(labels) }),
    ...(deploy?.labels && { deploy: { ...deploy, labels: cut(deploy.labels) } }),
  }
}

function withOneTask(scope: PreviewScope, name: string, service: ServiceModel): ServiceModel {
  const { scale, deploy = {}, ...rest } = service
  const isNamed = (key: 'replicas' | 'mode'): boolean =>
    deploy[key] !== undefined && scope.isNamed(['services', name, 'deploy', key])
  const enables = 'swarm.cronjob.enable'
  const hadSchedule = /^(?:t|true|1)$/i.test(scope.model.services[name]?.deploy?.labels?.[enables]?.trim() ?? '')
  const { mode = 'replicated', replicas = scale ?? 1 } = deploy
  if (scale !== undefined && scope.isNamed(['services', name, 'scale'])) return service
  if (isNamed('mode') && mode.startsWith('global')) return service
  // Without its schedule it would run at once, and again after each end.
  if (hadSchedule && deploy.labels?.[enables] === undefined && !isNamed('replicas'))
    return { ...rest, deploy: { ...deploy, mode: 'replicated', replicas: 0 } }
  const wanted = isNamed('replicas') ? replicas : Math.min(replicas, 1)
  if (wanted !== replicas || mode.startsWith('global')) scope.tell('one replica', name)
  else return service
  return { ...rest, deploy: { ...deploy, mode: mode.replace('global', 'replicated'), replicas: wanted } }
}

function previewMount(scope: PreviewScope, service: string, at: number, mount: MountModel): MountModel {
  const { type, source = '', volume } = mount
  const path = ['services', service, 'volumes', at]
  const instead = `mount a volume or another file at ${mount.target ?? ''} there`
  const isNamed = scope.isNamed(path)
  if (type === 'bind' && !isNamed && isConfidential(source))
    scope.refuse(path, `by its name, this has production's values; ${toShare(scope)}, or ${instead}`)
  else if ((type === 'bind' || type === 'npipe') && !isNamed && !isProjects(mount) && !isHarmless(mount))
    scope.refuse(path, `production has this path of the host too; ${toShare(scope)}, or ${instead}`)
  if (type === 'cluster' && source.startsWith('group:') && !isNamed)
    scope.refuse(path, `these volumes are production's; ${toShare(scope)}, or ${instead}`)
  if (type === 'cluster' && !source.startsWith('group:') && !isShared(scope, 'volumes', source))
    return { ...mount, type: 'volume' }
  if (volume?.labels === undefined) return mount
  return { ...mount, volume: { ...volume, labels: withoutDataCare(scope, service, volume.labels) } }
}

/** Files of the project travel with the stack, so the preview has copies of its own. */
function isProjects({ relative }: MountModel): boolean {
  return relative !== undefined
}

function isHarmless({ source = '', read_only: isReadOnly }: MountModel): boolean {
  return isReadOnly === true && HARMLESS_PATHS.test(source)
}
