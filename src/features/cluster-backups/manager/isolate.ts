/** Turns the copy of a stack into one that can run beside the real one: nothing reaches it, and it reaches nothing. */
import { dependenciesOf } from '../../../../manager/start-order/dependencies.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { Annotations, Mount, NetworkSpec, ServiceSpec } from '../../../api/generated/specs.ts'
import { networksOf, replicasOf } from '../../../api/swarm/defaults.ts'
import { flagLabel, orReason } from '../../../api/swarm/labels/label-values.ts'
import { nameInStack, STACK_LABEL, THROWAWAY_LABEL } from '../../../api/swarm/stack.ts'
import { withoutLabels } from '../../../api/swarm/labels/trial.ts'
import { ownersOf } from '../../../api/swarm/host/sidecars.ts'
import { isSystemPath } from '../../../api/swarm/volume/data-mounts.ts'
import { plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { CHECK_LABEL, TEST_LABEL } from '../model.ts'
import { withContainer, type StackCopy } from './stack-copy.ts'

/** The labels that concern only the service itself. Any other may ask for a route, a copy or a backup. */
const INWARD = String.raw`depends-on$|backup\.check$|dns\.|volume\.single-writer$|update\.(?:listen|progress)-timeout$`
const OUTWARD_LABEL = new RegExp(String.raw`^(?:traefik\.|swarm\.cronjob\.|shoal\.(?!${INWARD}))`)
const CLOCK_FILES = ['/etc/localtime', '/etc/timezone']
/** The OOM score with which the kernel kills a test's copy before any real task. */
const KILLED_FIRST = 1_000
const SECOND_NS = 1e9
/** A check command may fail for this long, or for the service's own start period, while a database recovers. */
const CHECK_START_NS = 60 * SECOND_NS
const CHECK_TIMEOUT_NS = 3_600 * SECOND_NS

export interface IsolatedCopy extends StackCopy {
  /** The services that cannot run this way, each with the reason. */
  readonly skipped: readonly string[]
}

/** Removes routes, published ports, the way out and schedules, and leaves out the services that need more. */
export function isolate(copy: StackCopy, skip = whySkipped): IsolatedCopy {
  const { name, content, shared } = copy
  const reasons = new Map(content.services.map(spec => [nameOf({ spec }), skip(copy, spec)]))
  // Each round follows the dependencies one step further.
  for (const _round of content.services)
    for (const spec of content.services.filter(
      each => reasons.get(nameOf({ spec: each })) === undefined && !isFinished(copy, each),
    )) {
      const runs = (other: string): boolean => reasons.has(other) && reasons.get(other) === undefined
      const missed = dependenciesOf({ spec }).find(each => !runs(`${name}_${each.name}`) && !runs(each.name))
      if (missed !== undefined) reasons.set(nameOf({ spec }), `depends on ${missed.name}`)
    }
  const closed = ({ annotations }: Partial<NetworkSpec>): NetworkSpec =>
    make('NetworkSpec', { annotations: { name: annotations?.name }, driver: { name: 'overlay' }, internal: true })
  const spare = `${name || 'services'}_isolated`
  const services = content.services
    .filter(spec => reasons.get(nameOf({ spec })) === undefined)
    .map(spec => isolatedSpec(spec, spare))
  const needsSpare = services.some(spec => networksOf(spec)[0]?.target === spare)
  return {
    ...copy,
    content: { ...content, services, networks: content.networks.map(closed) },
    shared: {
      ...shared,
      networks: [
        ...shared.networks.filter(isOverlay),
        ...(needsSpare ? [{ annotations: { name: spare, labels: {} } }] : []),
      ].map(closed),
    },
    skipped: [...reasons].flatMap(([service, why]) => (why === undefined ? [] : `${service} (${why})`)),
  }
}

function isOverlay({ driver }: NetworkSpec): boolean {
  return (driver?.name || 'overlay') === 'overlay'
}

export function isFinished({ finished }: StackCopy, spec: ServiceSpec | undefined): boolean {
  return (finished.get(nameOf({ spec }))?.length ?? 0) > 0
}

function whySkipped(copy: StackCopy, spec: ServiceSpec): string | undefined {
  const { labels = {} } = spec.annotations ?? {}
  const { mounts = [], host } = spec.task?.container ?? {}
  const plain = plainVolumeMounts({ spec }, spec.task)
  const isOutside = (mount: Mount): boolean =>
    mount.type === 'bind'
      ? !CLOCK_FILES.includes(mount.source) && (!mount.readOnly || isSystemPath(mount.source))
      : mount.type === 'cluster' ||
        (mount.type === 'volume' &&
          !plain.includes(mount) &&
          (mount.source !== '' || mount.volume?.driver !== undefined))
  const outside = mounts.find(isOutside)
  const named = (networks: readonly NetworkSpec[], target: string): boolean =>
    networks.some(each => each.annotations?.name === target && isOverlay(each))
  // A service with data is worth trying on a private stand-in for a shared network.
  const mayShare = plain.length > 0 || copy.name === ''
  const foreign = networksOf(spec).find(
    ({ target }) => !named(copy.content.networks, target) && !(mayShare && named(copy.shared.networks, target)),
  )
  if (orReason(() => flagLabel(labels, TEST_LABEL, true)) === false) return `${TEST_LABEL}=false`
  if (labels['swarm.cronjob.schedule'] !== undefined) return 'runs on a schedule'
  if ((spec.global ?? spec.globalJob) !== undefined) return 'is global'
  if (outside !== undefined) return `mounts ${outside.source || outside.target}`
  if (ownersOf(spec.task, spec.annotations).length > 0) return "shares another service's namespace"
  if (foreign !== undefined) return `uses the network ${foreign.target}`
  const reachesHost =
    host !== undefined && (host.privileged || host.devices.length > 0 || [host.pidMode, host.ipcMode].includes('host'))
  return reachesHost ? "uses the host's devices or namespaces" : undefined
}

/** A service cannot use a GPU without reserving it, and a test reserves nothing. */
function whyUntested(copy: StackCopy, spec: ServiceSpec): string | undefined {
  const reservesDevice = (spec.task?.resources?.reservations?.generic.length ?? 0) > 0
  return whySkipped(copy, spec) ?? (reservesDevice ? 'reserves a GPU or another generic resource' : undefined)
}

function isolatedSpec(given: ServiceSpec, spareNetwork: string): ServiceSpec {
  const spec = withoutLabels(given, OUTWARD_LABEL)
  const attached = networksOf(spec).length > 0 ? networksOf(spec) : [{ target: spareNetwork, aliases: [] }]
  const networks = attached.map(({ target, aliases }) => make('NetworkAttachmentConfig', { target, aliases }))
  // A log driver would send the copy's output to the real collector.
  const task = spec.task && { ...spec.task, networks, logDriver: make('Driver', { name: 'json-file' }) }
  return { ...spec, task, networks: [], endpoint: spec.endpoint && { ...spec.endpoint, ports: [] } }
}

/** An isolated copy under another name, with private copies of all that it shares, and with its check commands. */
export function testCopy(original: StackCopy, stack: string): IsolatedCopy {
  const copy = isolate(original, whyUntested)
  const renamed = (name: string): string => `${stack}_${nameInStack(copy.name, name)}`
  // Numbers keep the names short, and a shared object apart from one of the stack.
  const numbers = new Map<string, number>()
  const numbered = (name = ''): string => `${stack}_${numbers.get(name) ?? numbers.set(name, numbers.size + 1).size}`
  const own = <T extends { readonly annotations?: Annotations }>(spec: T): T => ({
    ...spec,
    annotations: { name: numbered(spec.annotations?.name), labels: {} },
  })
  const ofService = <T extends { readonly service: string }>(each: T): T => ({
    ...each,
    service: renamed(each.service),
  })
  return {
    name: stack,
    skipped: copy.skipped,
    shared: { networks: [], secrets: [], configs: [] },
    content: make('StackContent', {
      networks: [...copy.content.networks, ...copy.shared.networks].map(own),
      secrets: [...copy.content.secrets, ...copy.shared.secrets].map(own),
      configs: [...copy.content.configs, ...copy.shared.configs].map(own),
      services: copy.content.services.map(spec =>
        withCheck(testSpec(spec, stack, renamed(nameOf({ spec })), numbered)),
      ),
    }),
    finished: new Map([...copy.finished].map(([service, tasks]) => [renamed(service), tasks])),
    volumes: copy.volumes.map(({ record, ...order }) => ({
      ...order,
      labels: {},
      record: {
        ...record,
        spec: make('VolumeSpec', { annotations: { name: `${stack}_${order.source}` } }),
        users: record.users.map(ofService),
        hostnames: record.hostnames.map(ofService),
      },
    })),
  }
}

function testSpec(spec: ServiceSpec, stack: string, name: string, numbered: (name: string) => string): ServiceSpec {
  const { replicated, annotations } = spec
  const realName = nameOf({ spec })
  const { task } = withContainer(spec, ({ labels, mounts, secrets, configs }) => ({
    labels: { ...labels, [STACK_LABEL]: stack },
    oomScoreAdj: KILLED_FIRST,
    secrets: secrets.map(each => ({ ...each, secretName: numbered(each.secretName) })),
    configs: configs.map(each => ({ ...each, configName: numbered(each.configName) })),
    mounts: mounts.map(mount =>
      mount.type === 'volume' && mount.source !== ''
        ? {
            ...mount,
            source: `${stack}_${mount.source.replace(/\{\{\s*\.Service\.Name\s*\}\}/g, realName)}`,
            volume: mount.volume && { ...mount.volume, labels: {} },
          }
        : mount,
    ),
  }))
  const hasData = plainVolumeMounts({ spec }, spec.task).length > 0
  return {
    ...spec,
    annotations: { name, labels: { ...annotations?.labels, [THROWAWAY_LABEL]: 'true' } },
    replicated: replicated === undefined || hasData ? replicated : { replicas: Math.min(1, replicasOf(spec)) },
    task: task && {
      ...task,
      resources: task.resources && { ...task.resources, reservations: undefined },
      networks: task.networks.map(each => ({
        ...each,
        target: numbered(each.target),
        aliases: [...each.aliases, realName],
      })),
      placement: task.placement && {
        ...task.placement,
        constraints: task.placement.constraints.filter(text => !/^\s*service\./i.test(text)),
      },
    },
  }
}

/** Makes the check command the health check, so that the service starts only once the command has succeeded. */
function withCheck(spec: ServiceSpec): ServiceSpec {
  const command = spec.annotations?.labels[CHECK_LABEL]
  if (command === undefined) return spec
  const { task } = withContainer(spec, ({ healthcheck }) => ({
    healthcheck: {
      test: ['CMD-SHELL', command],
      startPeriodNs: healthcheck?.startPeriodNs || CHECK_START_NS,
      startIntervalNs: SECOND_NS,
      intervalNs: 5 * SECOND_NS,
      timeoutNs: CHECK_TIMEOUT_NS,
      retries: 2,
    },
  }))
  return { ...spec, task: task && { ...task, restart: make('RestartPolicy', { condition: 'none' }) } }
}
