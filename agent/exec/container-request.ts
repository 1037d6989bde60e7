import { make } from '../../src/api/codec/codec.ts'
import type {
  ContainerConfig,
  EndpointSettings,
  HealthConfig as EngineHealth,
  HostConfig,
  Mount,
  PortBinding,
} from '../../src/api/engine/engine-json.ts'
import { gpuIdIn } from '../../src/api/engine/gpu-names.ts'
import { stopGraceMsOf } from '../../src/api/swarm/defaults.ts'
import { GATEWAY_PRIORITY, hostIpsOf, LINK_LOCAL_IPS, listOption } from '../../src/api/swarm/host/endpoint-options.ts'
import { isGpu, withAssignedGpus } from '../../src/api/swarm/host/gpus.ts'
import { composeNamesOf } from '../../src/api/swarm/labels/compose-names.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { COMPOSE_SERVICE_LABEL, isComposeService, stackOf } from '../../src/api/swarm/stack.ts'
import { labelsForPorts, portSourceLabels } from '../../src/api/engine/port-sources.ts'
import type {
  ContainerSpec,
  HealthConfig,
  PortConfig,
  Privileges,
  HostSettings,
} from '../../src/api/generated/specs.ts'
import { expandTemplate, type TemplateContext } from '../../src/api/swarm/template.ts'
import { allowsSeveralWriters, SINGLE_WRITER_LABEL } from '../../src/api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { withoutMask } from '../../src/base/ip-address.ts'
import type { CreateContainerRequest } from '../engine/engine.ts'
import { linkLayoutLabel } from './link-layout.ts'
import { engineMount } from './container-mounts.ts'
import { engineSecurityOptions, plainHostConfig } from './plain-host-config.ts'

type LogType = NonNullable<HostConfig['LogConfig']>['Type']

/**
 * The request that creates a task's container. A pure function.
 * @param files host paths of secrets and configs with their targets
 */
export function containerRequest(
  task: Task,
  context: TemplateContext,
  files: readonly { readonly source: string; readonly target: string }[],
): CreateContainerRequest {
  const spec = task.spec?.container
  if (spec === undefined)
    throw new ShoalError(
      'not-implemented',
      'runtime-not-supported',
      `task ${task.id} is no container: only containers are supported`,
    )
  const otherNames = composeNamesOf(task)
  return {
    name: task.annotations?.name ?? task.id,
    ...(otherNames.length > 0 && { otherNames }),
    config: containerConfig(task, spec, context),
    hostConfig: hostConfig(task, spec, context, files),
    networkingConfig: { EndpointsConfig: endpoints(task) },
  }
}

/** Seconds between the stop signal and the kill. */
export function stopGraceSeconds(task: Task): number {
  return Math.ceil(stopGraceMsOf(task.spec) / 1000)
}

/** Ports that this task publishes on its own host. */
export function hostPorts(task: Task): readonly PortConfig[] {
  return (task.endpoint?.ports ?? []).filter(port => port.publishMode === 'host')
}

export function portKey(port: PortConfig): string {
  return `${port.targetPort}/${port.protocol}`
}

function containerConfig(task: Task, spec: ContainerSpec, context: TemplateContext): ContainerConfig {
  return {
    Image: spec.image,
    Hostname: expandTemplate(spec.hostname, context),
    User: spec.user,
    WorkingDir: spec.dir,
    Tty: spec.tty,
    OpenStdin: spec.openStdin,
    // The end of its client's input is the end of its own. A terminal outlasts a broken connection.
    ...(task.oneOff !== undefined && { StdinOnce: spec.openStdin && !spec.tty }),
    Env: [...spec.env.map(entry => expandEnv(entry, context)), ...resourceEnv(task)],
    Labels: {
      ...composeLabels(task),
      ...ownLabels(task, spec),
      ...writerLabel(task, spec),
      ...linkLayoutLabel(task),
      ...systemLabels(task),
    },
    ...(spec.command.length > 0 ? { Entrypoint: entrypointOf(task, spec) } : {}),
    ...(spec.args.length > 0 ? { Cmd: spec.args } : {}),
    ...(spec.stopSignal === '' ? {} : { StopSignal: spec.stopSignal }),
    StopTimeout: stopGraceSeconds(task),
    ...(spec.healthcheck === undefined ? {} : { Healthcheck: healthcheck(spec.healthcheck) }),
    ExposedPorts: {
      ...Object.fromEntries((spec.host?.exposedPorts ?? []).map(port => [port, {}])),
      ...Object.fromEntries((task.endpoint?.ports ?? []).map(port => [portKey(port), {}])),
    },
    ...(spec.host === undefined || spec.host.domainname === '' ? {} : { Domainname: spec.host.domainname }),
  }
}

function hostConfig(
  task: Task,
  spec: ContainerSpec,
  context: TemplateContext,
  files: readonly { readonly source: string; readonly target: string }[],
): HostConfig {
  const { limits, swapBytes, memorySwappiness } = task.spec?.resources ?? {}
  const log = task.logDriver ?? task.spec?.logDriver
  const fileMounts = files.map((file): Mount => ({
    Type: 'bind',
    Source: file.source,
    Target: file.target,
    ReadOnly: true,
  }))
  return {
    ...plainHostConfig(hostSettings(task, spec)),
    NetworkMode: networkMode(task),
    Mounts: [...spec.mounts.map(mount => engineMount(mount, context)), ...fileMounts],
    PortBindings: portBindings(task),
    Memory: limits?.memoryBytes ?? 0,
    NanoCpus: limits?.nanoCpus ?? 0,
    ...(limits?.pids === undefined || limits.pids === 0 ? {} : { PidsLimit: limits.pids }),
    ...(swapBytes === undefined ? {} : { MemorySwap: swapBytes < 0 ? -1 : (limits?.memoryBytes ?? 0) + swapBytes }),
    ...(memorySwappiness === undefined ? {} : { MemorySwappiness: memorySwappiness }),
    // Options without a driver are for the daemon's default one.
    ...(log === undefined || (log.name === '' && Object.keys(log.options).length === 0)
      ? {}
      : { LogConfig: { Type: log.name as LogType, Config: log.options } }),
    Dns: spec.dnsConfig?.nameservers ?? [],
    DnsSearch: spec.dnsConfig?.search ?? [],
    DnsOptions: spec.dnsConfig?.options ?? [],
    ExtraHosts: [...spec.hosts.flatMap(extraHost), ...ownNames(task, spec)],
    GroupAdd: spec.groups,
    ReadonlyRootfs: spec.readOnly,
    ...(spec.init === undefined ? {} : { Init: spec.init }),
    Sysctls: spec.sysctls,
    CapAdd: spec.capabilityAdd,
    CapDrop: spec.capabilityDrop,
    Ulimits: spec.ulimits.map(limit => ({ Name: limit.name, Soft: limit.soft, Hard: limit.hard })),
    OomScoreAdj: spec.oomScoreAdj,
    ...(spec.privileges === undefined && spec.host === undefined
      ? {}
      : { SecurityOpt: [...securityOptions(spec.privileges), ...engineSecurityOptions(spec.host)] }),
    RestartPolicy: { Name: 'no' },
    ...(task.oneOff !== undefined && spec.tty && { ConsoleSize: [task.oneOff.rows, task.oneOff.columns] }),
  }
}

/** One empty word stands for Compose's `entrypoint: []`, which clears the image's entrypoint but keeps its command. */
function entrypointOf({ serviceAnnotations }: Task, { command }: ContainerSpec): readonly string[] {
  return isComposeService(serviceAnnotations) && command.length === 1 && command[0] === '' ? [] : command
}

/**
 * Labels by which programs with the Docker socket, such as Traefik, find a project's services. Compose itself leaves
 * these containers alone, because they lack its `config-hash` label.
 */
function composeLabels({ serviceAnnotations, oneOff }: Task): Readonly<Record<string, string>> {
  const service = serviceAnnotations?.labels[COMPOSE_SERVICE_LABEL]
  if (service === undefined) return {}
  return {
    'com.docker.compose.project': stackOf(serviceAnnotations) ?? '',
    'com.docker.compose.service': service,
    'com.docker.compose.oneoff': oneOff === undefined ? 'False' : 'True',
  }
}

/** The container publishes the ports in host mode itself, so it gets only the labels that restrict those. */
function ownLabels(
  { endpoint, serviceAnnotations }: Task,
  { labels }: ContainerSpec,
): Readonly<Record<string, string>> {
  const ports = (endpoint?.ports ?? []).flatMap(port => (port.publishMode === 'host' ? port.publishedPort : []))
  const restricting = portSourceLabels({ ...labels, ...serviceAnnotations?.labels })
  return {
    ...Object.fromEntries(Object.entries(labels).filter(([name]) => !(name in restricting))),
    ...labelsForPorts(restricting, ports),
  }
}

/** Passes the service's consent to several writers on to the engine's guard for databases. */
function writerLabel({ serviceAnnotations }: Task, { mounts }: ContainerSpec): Readonly<Record<string, string>> {
  const all = [serviceAnnotations?.labels, ...mounts.map(({ volume }) => volume?.labels)]
  return all.some(allowsSeveralWriters) ? { [SINGLE_WRITER_LABEL]: 'false' } : {}
}

/** Labels by which swarm tools find a task's container. They override the user's. */
function systemLabels(task: Task): Readonly<Record<string, string>> {
  return {
    'com.docker.swarm.task': '',
    'com.docker.swarm.task.id': task.id,
    'com.docker.swarm.task.name': task.annotations?.name ?? '',
    'com.docker.swarm.node.id': task.nodeId,
    ...(task.serviceId === ''
      ? {}
      : {
          'com.docker.swarm.service.id': task.serviceId,
          'com.docker.swarm.service.name': task.serviceAnnotations?.name ?? '',
        }),
  }
}

/** Only the value is a template. */
function expandEnv(entry: string, context: TemplateContext): string {
  const at = entry.indexOf('=')
  return at < 0 ? entry : entry.slice(0, at + 1) + expandTemplate(entry.slice(at + 1), context)
}

/** The service's host settings, with the GPUs that the scheduler has assigned to this task. */
function hostSettings({ genericResources }: Task, { host }: ContainerSpec): HostSettings | undefined {
  if (!genericResources.some(isGpu)) return host
  const settings = host ?? make('HostSettings', {})
  return { ...settings, deviceRequests: withAssignedGpus(settings.deviceRequests, genericResources) }
}

/** Environment variables with the task's generic resources. */
function resourceEnv(task: Task): readonly string[] {
  const byKind = new Map<string, string[]>()
  for (const { kind, named, discrete = 0 } of task.genericResources)
    byKind.set(kind, [...(byKind.get(kind) ?? []), gpuIdIn(named) ?? named ?? String(discrete)])
  return [...byKind].map(([kind, values]) => `DOCKER_RESOURCE_${kind.toUpperCase()}=${values.join(',')}`)
}

function healthcheck(health: HealthConfig): EngineHealth {
  return {
    Test: health.test,
    Interval: health.intervalNs,
    Timeout: health.timeoutNs,
    Retries: health.retries,
    StartPeriod: health.startPeriodNs,
    StartInterval: health.startIntervalNs,
  }
}

/**
 * Network mode of the container: a predefined network if the task has one; else the first overlay, so that Docker adds
 * no bridge; else the default bridge.
 */
function networkMode(task: Task): string {
  const ids = [
    ...task.networks.map(network => network.networkId),
    ...(task.spec?.networks ?? []).map(network => network.target),
  ]
  return ids.find(id => isPredefinedNetwork(id)) ?? task.networks[0]?.networkId ?? 'default'
}

/**
 * Endpoints of the container. They include the default bridge if the service requests it, because a request with
 * endpoints is not connected to any other network.
 */
function endpoints(task: Task): Readonly<Record<string, EndpointSettings>> {
  const ofCluster = clusterEndpoints(task)
  return networkMode(task) === 'bridge' ? { bridge: {}, ...ofCluster } : ofCluster
}

function clusterEndpoints(task: Task): Readonly<Record<string, EndpointSettings>> {
  return Object.fromEntries(
    task.networks
      .filter(network => !isPredefinedNetwork(network.networkId))
      .map(network => {
        const [v4, v6] = [network.addresses[0], network.address6].map(address => address && withoutMask(address))
        const linkLocals = listOption(network.driverOptions, LINK_LOCAL_IPS)
        const priority = Number(network.driverOptions[GATEWAY_PRIORITY] ?? 0)
        const ipam = {
          ...(linkLocals.length === 0 ? {} : { LinkLocalIPs: linkLocals }),
          ...(v4 === undefined ? {} : { IPv4Address: v4 }),
          ...(v6 === undefined ? {} : { IPv6Address: v6 }),
        }
        return [
          network.networkId,
          {
            IPAMConfig: ipam,
            // On a network with a local driver each host only knows its own tasks: an alias could hide a service
            // elsewhere.
            Aliases: v4 === undefined && v6 === undefined ? [] : network.aliases,
            DriverOpts: network.driverOptions,
            NetworkID: network.networkId,
            ...(priority === 0 ? {} : { GwPriority: priority }),
          },
        ]
      }),
  )
}

function portBindings(task: Task): Readonly<Record<string, readonly PortBinding[]>> {
  const bindings: Record<string, PortBinding[]> = {}
  for (const port of hostPorts(task)) {
    const HostPort = port.publishedPort === 0 ? '' : String(port.publishedPort)
    const ips = hostIpsOf(task.spec?.container?.host?.hostIps, port)
    const all = ips.length === 0 ? [{ HostPort }] : ips.map(HostIp => ({ HostPort, HostIp }))
    bindings[portKey(port)] = [...(bindings[portKey(port)] ?? []), ...all]
  }
  return bindings
}

/**
 * Under Compose a service's name is its container's address: a server binds to it, and a health check calls it. The
 * virtual IP does neither, since it belongs to no interface and leads only to healthy tasks.
 */
function ownNames({ serviceAnnotations, networks, oneOff }: Task, { host }: ContainerSpec): readonly string[] {
  const name = serviceAnnotations?.labels[COMPOSE_SERVICE_LABEL]
  if (name === undefined || oneOff !== undefined) return []
  const network = networks.find(({ aliases }) => aliases.includes(name))
  const address = network?.addresses[0] ?? network?.address6
  const names = new Set([name, ...(host?.aliases ?? [])])
  return address === undefined ? [] : [...names].map(each => `${each}:${withoutMask(address)}`)
}

/** From "ip name [alias …]", the form of /etc/hosts. Aliases are dropped. */
function extraHost(line: string): readonly string[] {
  const [ip, name] = line.trim().split(/\s+/)
  return ip === undefined || name === undefined ? [] : [`${name}:${ip}`]
}

function securityOptions(privileges: Privileges | undefined): readonly string[] {
  if (privileges === undefined) return []
  const options: string[] = []
  if (privileges.noNewPrivileges) options.push('no-new-privileges=true')
  if (privileges.seccompMode === 'unconfined') options.push('seccomp=unconfined')
  if (privileges.seccompMode === 'custom')
    options.push(`seccomp=${new TextDecoder().decode(privileges.seccompProfile)}`)
  if (privileges.apparmorMode === 'disabled') options.push('apparmor=unconfined')
  if (privileges.selinuxDisable) options.push('label=disable')
  for (const [name, value] of [
    ['user', privileges.selinuxUser],
    ['role', privileges.selinuxRole],
    ['type', privileges.selinuxType],
    ['level', privileges.selinuxLevel],
  ]) {
    if (value !== '') options.push(`label=${name}:${value}`)
  }
  return options
}
