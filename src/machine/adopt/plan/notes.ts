/** What the user should know before a move, although it does not prevent one. Pure. */
import { FOLLOW_LABEL } from '../../../api/swarm/volume/volume-labels.ts'
import { belowDockerRoot } from '../../../base/docker-root.ts'
import type { Survey } from '../survey.ts'
import { pinsInShoal } from './data-placement.ts'
import { hasEnded, staysInDocker } from './placement.ts'
import {
  anonymousVolumes,
  containerName,
  SERVICE_ID_LABEL,
  usesVolumePerNode,
  type PlannedService,
} from './service-needs.ts'
import { isDockerSocket, mountsOf } from './service-specs.ts'

export function* serviceNotes(
  service: PlannedService,
  all: readonly PlannedService[],
  { docker, hosts }: Survey,
): Iterable<string> {
  const { id, name, spec, replicas, running } = service
  const constraints = pinsInShoal(service, all, docker.nodes)
  if (constraints.length > 0)
    yield `${name} gets the constraint ${constraints.join(', ')} to stay with its data, also in later deployments`
  if (usesVolumePerNode(service, all))
    yield `${name} gets the label ${FOLLOW_LABEL}=never to use the volume of each node, also in later deployments`
  if (docker.services.some(each => each.ID === id && hasEnded(each, docker.tasks)))
    yield `${name} has ended, and gets 0 replicas so that it does not run again: set that in the stack file too`
  if (running === 0 && replicas !== 0) yield `${name} has no running task: it is started again, but not waited for`
  if (mountsOf(spec).some(isDockerSocket)) yield `${name} mounts Docker's socket and gets Shoal's in its place`
  for (const { hostname, docker: engine } of hosts) {
    const root = `${engine.info.DockerRootDir ?? ''}/`
    for (const { Type, Source = '' } of mountsOf(spec))
      if (Type === 'bind' && belowDockerRoot(Source, engine.info.DockerRootDir) !== undefined)
        yield `${name} mounts ${Source} and gets Shoal's folder, if there is one: it shows only moved stacks`
      else if (Type === 'bind' && `${Source}/`.startsWith(root))
        yield `${name} mounts ${Source}, which keeps showing dockerd's files: change it to Shoal's data root`
    for (const container of engine.containers.filter(({ Labels }) => Labels?.[SERVICE_ID_LABEL] === id))
      for (const { Target = '' } of anonymousVolumes(container, service))
        yield (
          `${name} starts with an empty anonymous volume at ${Target}, as at any update; ` +
          `dockerd keeps the old one on ${hostname}`
        )
  }
}

export function swarmNotes({ docker, hosts }: Survey): readonly string[] {
  const notes = docker.services
    .filter(service => staysInDocker(service, docker.tasks))
    .map(({ Spec }) => `the job ${Spec?.Name ?? ''} does not move, because creating it in Shoal would run it again`)
  for (const { hostname, docker: engine } of hosts) {
    const { LoggingDriver = 'json-file', RegistryConfig, HttpProxy = '', HttpsProxy = '', Swarm } = engine.info
    const settings = Object.entries({
      'log-driver': LoggingDriver !== 'json-file',
      'registry-mirrors': (RegistryConfig?.Mirrors ?? []).length > 0,
      'insecure-registries': Object.values(RegistryConfig?.IndexConfigs ?? {}).some(each => each.Secure === false),
      proxies: HttpProxy !== '' || HttpsProxy !== '',
    }).flatMap(([key, isSet]) => (isSet ? key : []))
    if (settings.length > 0)
      notes.push(`dockerd on ${hostname} has settings that belong in /etc/shoal/daemon.json: ${settings.join(', ')}`)
    const roots = [engine.info.DockerRootDir, `${engine.info.DockerRootDir ?? ''}/volumes`]
    for (const container of engine.containers)
      if (container.Mounts?.some(({ Source = '' }) => roots.includes(Source.replace(/\/$/, ''))))
        notes.push(
          `container ${containerName(container)} on ${hostname} reads dockerd's volumes: until it moves too, ` +
            'it sees only the old copies of those that have moved',
        )
    const standaloneCount = engine.containers.filter(({ Labels }) => Labels?.[SERVICE_ID_LABEL] === undefined).length
    if (standaloneCount > 0)
      notes.push(`${standaloneCount} container(s) on ${hostname} belong to no service and stay with dockerd`)
    if (Swarm?.Cluster?.Spec?.EncryptionConfig?.AutoLockManagers === true)
      notes.push('autolock is not taken over: run shoal swarm update --autolock afterwards')
  }
  for (const { Name = '', Ingress, Options } of docker.networks) {
    const options = Object.keys(Options ?? {}).filter(key => !key.endsWith('vxlanid_list'))
    if (Ingress === true && options.length > 0)
      notes.push(`Shoal has its own ingress network, without the options ${options.join(', ')}`)
    else if (options.includes('encrypted'))
      notes.push(`the network ${Name} is encrypted by WireGuard in Shoal: open 4787 and 4788/udp among the nodes`)
  }
  return [...new Set(notes)]
}
