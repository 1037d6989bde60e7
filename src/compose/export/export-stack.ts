import type { NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { ContainerSpec, SecretReference, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { literalEntry } from '../../api/engine/secret-address.ts'
import { asWritten } from '../../api/swarm/secret-variables.ts'
import { familiarImage, IMAGE_LABEL } from '../convert/convert-service.ts'
import type { StackModel } from '../model.ts'
import type { FileReferenceModel } from '../model-parts.ts'
import type { HealthcheckModel, ServiceModel } from '../model-service.ts'
import { Definitions, omitEmpty, without } from './definitions.ts'
import { exportMount, exportNetworks, exportPorts, type ExportScope } from './export-attachments.ts'
import { exportDeploy } from './export-deploy.ts'
import { environmentOf, exportHost } from './export-host.ts'

const FILE_MODE_DEFAULT = 0o444

/** A stack as it runs. Services refer to networks by name. */
export interface RunningStack {
  readonly name: string
  readonly services: readonly ServiceSpec[]
  readonly networks: readonly NetworkCreateRequest[]
}

/**
 * The inverse of convertStack(), as far as a file can express the stack. Secrets and configs are external. Services
 * whose names lack the stack's prefix are left out.
 */
export function exportStack({ name: stack, services, networks }: RunningStack): StackModel {
  const scope: ExportScope = {
    stack,
    clusterNetworks: networks,
    networks: new Definitions(stack),
    volumes: new Definitions(stack),
    secrets: new Definitions(stack),
    configs: new Definitions(stack),
  }
  const models = services.flatMap(spec => {
    const name = spec.Name?.slice(stack.length + 1) ?? ''
    return spec.Name === `${stack}_${name}` ? [[name, exportService(scope, name, spec)] as const] : []
  })
  // `expose` has an effect only in the Compose dialect, which a top-level `name` selects.
  const isCompose = models.some(([, { expose }]) => expose !== undefined)
  return {
    ...(isCompose ? { dialect: 'compose', name: stack.toLowerCase() } : { dialect: 'stack' }),
    services: Object.fromEntries(models),
    networks: scope.networks.all,
    volumes: scope.volumes.all,
    secrets: scope.secrets.all,
    configs: scope.configs.all,
    models: {},
    warnings: [],
    placeOf: () => undefined,
  }
}

function exportService(scope: ExportScope, name: string, spec: ServiceSpec): ServiceModel {
  const { Resources: resources, LogDriver: log, Placement: placement } = spec.TaskTemplate ?? {}
  const stored = spec.TaskTemplate?.ContainerSpec
  const container = asWritten({ ...stored, Env: stored?.Env?.map(literalEntry) }, secret =>
    scope.secrets.add(secret, { external: true }),
  )
  const host = exportHost(container.HostConfig ?? {})
  const implied = [name, ...(host?.container_name === undefined ? [] : [host.container_name])]
  // The platforms of a pinned image are the registry's, not the user's choice.
  const [platform, ...others] = container.Image?.includes('@') === true ? [] : (placement?.Platforms ?? [])
  const swap = resources?.SwapBytes ?? undefined
  return {
    ...omitEmpty<ServiceModel>({
      image: imageOf(spec),
      platform: others.length > 0 ? undefined : [platform?.OS, platform?.Architecture].filter(Boolean).join('/'),
      networks: host?.network_mode === undefined ? exportNetworks(scope, spec, implied) : undefined,
      ports: exportPorts(spec),
      deploy: exportDeploy(spec),
      logging: omitEmpty<NonNullable<ServiceModel['logging']>>({ driver: log?.Name, options: log?.Options }),
      memswap_limit: swap === undefined || swap < 0 ? swap : swap + (resources?.Limits?.MemoryBytes ?? 0),
      mem_swappiness: resources?.MemorySwappiness,
    }),
    ...exportContainer(container),
    ...exportFiles(scope, container),
    ...host,
  }
}

/**
 * The image as the deployed file wrote it, if the service still runs that name and tag; else the running image, with
 * its digest.
 */
function imageOf({ Labels, TaskTemplate }: ServiceSpec): string {
  const [running, written] = [TaskTemplate?.ContainerSpec?.Image ?? '', Labels?.[IMAGE_LABEL] ?? '']
  const isSame = written !== '' && familiarImage(written) === familiarImage(running.replace(/@.*/, ''))
  return isSame ? written : running
}

function exportContainer(container: ContainerSpec): ServiceModel | undefined {
  const { DNSConfig: dns, Healthcheck: check } = container
  return omitEmpty<ServiceModel>({
    entrypoint: container.Command,
    command: container.Args,
    environment: environmentOf(container.Env),
    labels: without(container.Labels, STACK_LABEL),
    hostname: container.Hostname,
    working_dir: container.Dir,
    user: container.User,
    group_add: container.Groups,
    init: container.Init,
    tty: container.TTY || undefined,
    stdin_open: container.OpenStdin || undefined,
    read_only: container.ReadOnly || undefined,
    stop_signal: container.StopSignal,
    stop_grace_period: container.StopGracePeriod,
    healthcheck: omitEmpty<HealthcheckModel>({
      test: check?.Test,
      interval: check?.Interval || undefined,
      timeout: check?.Timeout || undefined,
      start_period: check?.StartPeriod || undefined,
      start_interval: check?.StartInterval || undefined,
      retries: check?.Retries || undefined,
    }),
    extra_hosts: container.Hosts?.flatMap(line => {
      const [address = '', ...names] = line.trim().split(/\s+/)
      return names.map(name => `${name}:${address}`)
    }),
    dns: dns?.Nameservers,
    dns_search: dns?.Search,
    dns_opt: dns?.Options,
    isolation: container.Isolation === 'default' ? undefined : container.Isolation,
    sysctls: container.Sysctls,
    cap_add: container.CapabilityAdd,
    cap_drop: container.CapabilityDrop,
    ulimits: Object.fromEntries(
      (container.Ulimits ?? []).map(({ Name = '', Soft = 0, Hard = 0 }) => [Name, { soft: Soft, hard: Hard }]),
    ),
    oom_score_adj: container.OomScoreAdj || undefined,
  })
}

function exportFiles(scope: ExportScope, container: ContainerSpec): ServiceModel | undefined {
  const config = (name = ''): string => scope.configs.add(name, { external: true })
  const credentialSpecConfig = container.Configs?.find(({ File }) => !File)
  const credentials = container.Privileges?.CredentialSpec
  return omitEmpty<ServiceModel>({
    volumes: container.Mounts?.map(mount => exportMount(scope, mount)),
    secrets: container.Secrets?.map(({ SecretName = '', File }) =>
      referenceOf(scope.secrets.add(SecretName, { external: true }), File),
    ),
    configs: container.Configs?.flatMap(({ ConfigName, File }) => (File ? referenceOf(config(ConfigName), File) : [])),
    credential_spec: omitEmpty<NonNullable<ServiceModel['credential_spec']>>({
      config: credentialSpecConfig === undefined ? undefined : config(credentialSpecConfig.ConfigName),
      file: credentials?.File,
      registry: credentials?.Registry,
    }),
  })
}

function referenceOf(source: string, file: SecretReference['File']): FileReferenceModel {
  return {
    source,
    ...omitEmpty<FileReferenceModel>({
      target: file?.Name === source ? undefined : file?.Name,
      uid: file?.UID === '0' ? undefined : file?.UID,
      gid: file?.GID === '0' ? undefined : file?.GID,
      mode: file?.Mode === FILE_MODE_DEFAULT ? undefined : (file?.Mode ?? 0),
    }),
  }
}
