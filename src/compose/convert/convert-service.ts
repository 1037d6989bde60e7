import type { HealthConfig } from '../../api/engine/engine-json.ts'
import { withTag } from '../../api/engine/image-reference.ts'
import type { ContainerSpec, EndpointSpec, Privileges, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { ownerIn } from '../../api/swarm/host/sidecars.ts'
import { readHttpRoutes } from '../../api/swarm/http/read-http-routes.ts'
import { DEPENDS_ON_LABEL } from '../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'
import { STACK_IMAGE_LABEL } from '../../api/swarm/stack.ts'
import { secretNamedBy } from '../../api/engine/secret-address.ts'
import { ALL_CAPABILITIES, capabilityName } from '../capability-name.ts'
import { HTTP_KEY, httpLabels, type HttpLabel, secretOf } from '../http-labels.ts'
import type { TextMap } from '../model-parts.ts'
import type { DependencyModel, HealthcheckModel, ServiceModel } from '../model-service.ts'
import { convertMode, convertPlacement, convertResources, convertRestart, convertRollout } from './convert-deploy.ts'
import { configReferences, secretReferences } from './convert-files.ts'
import { aliasesOf, convertHost } from './convert-host.ts'
import { convertMounts } from './convert-mounts.ts'
import { convertAttachments, hasNetworkMode } from './convert-networks.ts'
import { publishedPorts } from './convert-ports.ts'
import { decryptedLabel } from './decrypted-fields.ts'
import { faultAt, nameOf, withNamespace, type Scope } from './scope.ts'

/** Label with the image name from the file, while the spec has the digest. */
export const IMAGE_LABEL = STACK_IMAGE_LABEL

const CONDITIONS: Readonly<Record<DependencyModel['condition'], string>> = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
}

/**
 * Converts a service exactly as the docker CLI does, including empty objects. Managers replace tasks whose spec
 * differs, and stacks are deployed with either client (D-977).
 * @throws ShoalError `bad-stack-file` with position and key
 */
export function convertService(scope: Scope, name: string, service: ServiceModel): ServiceSpec {
  const { deploy, logging, image = '' } = service
  if (image === '')
    throw faultAt(
      scope,
      ['services', name],
      service.build === undefined
        ? 'no image specified'
        : 'no image specified; add "image:" with a name for the result of "build:", and deploy with --build',
    )
  return {
    Name: `${scope.stack}_${name}`,
    Labels: {
      ...(scope.isShoal ? dependsOnLabel(service.depends_on) : {}),
      ...(scope.isShoal ? convertHttp(scope, name, service) : {}),
      ...withNamespace(scope, deploy?.labels),
      ...decryptedLabel(scope.model, 'services', name),
      [IMAGE_LABEL]: image,
    },
    TaskTemplate: {
      ContainerSpec: containerSpec(scope, name, service),
      Resources: convertResources(scope, name, service),
      RestartPolicy: convertRestart(scope, name, service),
      Placement: convertPlacement(service, scope.isShoal),
      LogDriver: logging === undefined ? undefined : { Name: logging.driver, Options: logging.options },
      Networks: hasNetworkMode(scope, service)
        ? [{ Target: ownerIn(service.network_mode) === undefined ? service.network_mode : 'none' }]
        : convertAttachments(scope, name, service, aliasesOf(scope, name, service)),
      ForceUpdate: 0,
    },
    Mode: convertMode(scope, name, service),
    UpdateConfig: convertRollout(deploy?.update_config),
    RollbackConfig: convertRollout(deploy?.rollback_config),
    EndpointSpec: endpointSpec(service),
  }
}

function containerSpec(scope: Scope, name: string, service: ServiceModel): ContainerSpec {
  const { dns, dns_search: search, dns_opt: options } = service
  const hasDns = dns !== undefined || search !== undefined || (scope.isShoal && options !== undefined)
  const capabilities = effectiveCapabilities(service.cap_add, service.cap_drop)
  const ulimits = Object.entries(service.ulimits ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
  return {
    Image: familiarImage(service.image ?? ''),
    Labels: withNamespace(scope, service.labels),
    Command: service.entrypoint,
    Args: service.command,
    Hostname: service.hostname,
    Env: environmentOf(service),
    Dir: service.working_dir,
    User: service.user,
    Groups: scope.isShoal ? service.group_add : undefined,
    Privileges: privilegesOf(scope, service),
    Init: service.init,
    StopSignal: service.stop_signal,
    TTY: service.tty,
    OpenStdin: service.stdin_open,
    ReadOnly: service.read_only,
    Mounts: convertMounts(scope, name, service),
    StopGracePeriod: service.stop_grace_period,
    Healthcheck: healthcheckOf(scope, name, service.healthcheck),
    Hosts: service.extra_hosts?.map(hostLine),
    DNSConfig: hasDns
      ? { Nameservers: dns, Search: search, ...(scope.isShoal ? { Options: options } : {}) }
      : undefined,
    Secrets: secretReferences(scope, name, service),
    Configs: configReferences(scope, name, service),
    Isolation: service.isolation,
    Sysctls: service.sysctls,
    CapabilityAdd: capabilities.add,
    CapabilityDrop: capabilities.drop,
    Ulimits:
      ulimits.length === 0 ? undefined : ulimits.map(([Name, { soft, hard }]) => ({ Name, Soft: soft, Hard: hard })),
    OomScoreAdj: scope.isShoal ? service.oom_score_adj : undefined,
    ...(scope.isShoal ? { HostConfig: convertHost(scope, name, service) } : {}),
  }
}

/** The docker CLI's short form of an image name, with a tag. */
export function familiarImage(image: string): string {
  return withTag(image.replace(/^(?:index\.)?docker\.io\//, '').replace(/^library\/(?=[^/]+$)/, ''))
}

/** The plain variables. Sorted, so that reordering the file changes nothing. */
function environmentOf({ environment }: ServiceModel): readonly string[] | undefined {
  const entries = Object.entries(environment ?? {})
    .filter(([, value]) => secretNamedBy(value) === undefined)
    .map(([key, value]) => (value === null ? key : `${key}=${value}`))
  return entries.length === 0 ? undefined : entries.sort()
}

/** Empty without a credential spec, as the docker CLI sends it. A config is referred to by its name in the cluster. */
function privilegesOf(scope: Scope, { credential_spec: credential }: ServiceModel): Privileges {
  if (credential === undefined) return {}
  const { config, file, registry } = credential
  const Config = config === undefined ? undefined : nameOf(scope, config, scope.model.configs[config])
  return { CredentialSpec: { Config, File: file, Registry: registry } }
}

function healthcheckOf(scope: Scope, name: string, check: HealthcheckModel | undefined): HealthConfig | undefined {
  if (check === undefined) return undefined
  if (check.disable === true) {
    // Compose accepts `disable` together with `test`, because merging an override file can produce both.
    if (scope.model.dialect === 'stack' && (check.test ?? []).length > 0 && check.test?.[0] !== 'NONE')
      throw faultAt(scope, ['services', name, 'healthcheck'], 'has a test, and is disabled: leave one of them out')
    return { Test: ['NONE'] }
  }
  return {
    Test: check.test,
    Interval: check.interval,
    Timeout: check.timeout,
    StartPeriod: check.start_period,
    StartInterval: check.start_interval,
    Retries: check.retries,
  }
}

/** Converts "name:address" to the format of /etc/hosts. */
function hostLine(entry: string): string {
  const [, name = '', address = ''] = /^([^:=]+)[:=](.*)$/.exec(entry) ?? []
  return `${address} ${name}`
}

function endpointSpec({ deploy, ports }: ServiceModel): EndpointSpec {
  const published = publishedPorts(ports)
  return {
    Mode: deploy?.endpoint_mode?.toLowerCase(),
    Ports: published.length === 0 ? undefined : published,
  }
}

/**
 * Normalizes capabilities: full names, without duplicates, sorted. ALL includes the others. A capability that is both
 * added and dropped is added, as in the docker CLI.
 */
function effectiveCapabilities(
  add: readonly string[] = [],
  drop: readonly string[] = [],
): { readonly add: readonly string[] | undefined; readonly drop: readonly string[] | undefined } {
  const added = fullNames(add)
  const dropped = fullNames(drop).filter(name => !added.includes(name))
  return { add: added.length === 0 ? undefined : added, drop: dropped.length === 0 ? undefined : dropped }
}

function fullNames(names: readonly string[]): readonly string[] {
  const full = names.map(capabilityName)
  return full.includes(ALL_CAPABILITIES) ? [ALL_CAPABILITIES] : [...new Set(full)].sort()
}

/** Encodes `depends_on` as a label, such as "db:healthy,migrate:completed,cache:started:optional". */
function dependsOnLabel(dependencies: ServiceModel['depends_on']): Readonly<Record<string, string>> {
  const entries = Object.entries(dependencies ?? {})
  if (entries.length === 0) return {}
  const words = entries.map(([name, { condition, required, restart }]) =>
    [
      name,
      CONDITIONS[condition],
      ...(required === false ? ['optional'] : []),
      ...(restart === true ? ['restart'] : []),
    ].join(':'),
  )
  return { [DEPENDS_ON_LABEL]: words.join(',') }
}

/**
 * Converts `x-shoal-http` to labels. Validates them as the managers will, so that errors can name the position in the
 * file.
 * @throws ShoalError `bad-stack-file` with position and key
 */
function convertHttp(scope: Scope, name: string, service: ServiceModel): TextMap {
  if (service[HTTP_KEY] === undefined) return {}
  const declaredLabels = httpLabels(service[HTTP_KEY])
  if (declaredLabels.length === 0) throw faultAt(scope, ['services', name, HTTP_KEY], 'the key host is missing')
  const labels = Object.fromEntries(declaredLabels.map(label => [label.name, withSecretName(scope, label)]))
  const ports = (service.ports ?? [])
    .filter(({ protocol = 'tcp', mode }) => protocol.toLowerCase() === 'tcp' && mode?.toLowerCase() !== 'host')
    .flatMap(({ target }) => target ?? [])
  const routesOrError = orReason(() => readHttpRoutes({ ...service.deploy?.labels, ...labels }, { ports }))
  // Only invalid labels fail here. The managers check for unsupported ones, and allow those that the deployed service
  // already has.
  if (typeof routesOrError !== 'string') return labels
  const invalidLabel = declaredLabels.find(label => routesOrError.startsWith(`label ${label.name}: `))
  const reason =
    invalidLabel === undefined
      ? routesOrError.replace(/^label shoal\.http\.([\w.-]+) is missing/, 'the key $1 is missing')
      : routesOrError.slice(`label ${invalidLabel.name}: `.length)
  throw faultAt(scope, ['services', name, ...(invalidLabel?.path ?? [HTTP_KEY])], reason)
}

/** In `auth`, `tls` and `verify`, `secret:NAME` means the file's secret of that name, and else the cluster's. */
function withSecretName(scope: Scope, label: HttpLabel): string {
  const key = secretOf(label)
  const { secrets } = scope.model
  return key !== undefined && Object.hasOwn(secrets, key) ? `secret:${nameOf(scope, key, secrets[key])}` : label.value
}
