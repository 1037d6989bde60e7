import type { ContainerSpec, Limit, ResourceObject, TaskSpec } from '../../../api/engine/swarm-json.ts'
import { asWritten } from '../../../api/swarm/secret-variables.ts'
import { goDuration } from '../../../base/duration.ts'
import { binarySize } from '../../../base/human-size.ts'
import { line, section } from './lines.ts'

/** The task template in `service inspect --pretty`. */
export function describeTask(
  task: TaskSpec,
): Readonly<Record<'placement' | 'container' | 'resources' | 'health', readonly string[]>> {
  const container = task.ContainerSpec ?? {}
  const { Placement: placement, Resources: resources, LogDriver: log } = task
  const spread = (placement?.Preferences ?? []).map(({ Spread }) => `spread=${Spread?.SpreadDescriptor ?? ''}`)
  const constraints = placement?.Constraints ?? []
  return {
    placement: [
      'Placement:',
      ...(constraints.length === 0 ? [] : [` Constraints:\t[${constraints.join(' ')}]`]),
      ...(spread.length === 0 ? [] : [` Preferences:   [${spread.join(' ')}]`]),
      ...line(' Max Replicas Per Node:   ', placement?.MaxReplicas),
    ],
    container: [
      ...containerLines(container),
      ...(log
        ? [
            'Log Driver:',
            ` Name:\t\t${log.Name ?? ''}`,
            ...section(
              ' LogOpts:',
              Object.entries(log.Options ?? {}).map(([name, value]) => `  ${`${name}:`.padEnd(8)} ${value}`),
            ),
            '',
          ]
        : []),
    ],
    resources: resources
      ? [
          'Resources:',
          ...section(' Reservations:', limitLines(resources.Reservations)),
          ...section(' Limits:', limitLines(resources.Limits)),
        ]
      : [],
    health: healthLines(container),
  }
}

function containerLines(stored: ContainerSpec): readonly string[] {
  const container = asWritten(stored)
  const listLine = (label: string, items: readonly string[] | null | undefined): readonly string[] =>
    (items ?? []).length === 0 ? [] : [`${label}${(items ?? []).join(' ')} `]
  const references = [...(container.Configs ?? []), ...(container.Secrets ?? [])]
  const files = (name: 'ConfigName' | 'SecretName'): readonly string[] =>
    references.flatMap(reference =>
      name in reference
        ? [` Target:\t${reference.File?.Name ?? ''}`, `  Source:\t${(reference as Record<string, string>)[name] ?? ''}`]
        : [],
    )
  return [
    'ContainerSpec:',
    ` Image:\t\t${container.Image ?? ''}`,
    ...listLine(' Args:\t\t', container.Args),
    ...listLine(' Env:\t\t', container.Env),
    ...line(' Dir:\t\t', container.Dir),
    ...(typeof container.Init === 'boolean' ? [` Init:\t\t${container.Init}`] : []),
    ...line(' User: ', container.User),
    ...section('Capabilities:', [
      ...line(' Add: ', (container.CapabilityAdd ?? []).join(', ')),
      ...line(' Drop: ', (container.CapabilityDrop ?? []).join(', ')),
    ]),
    ...section(
      'SysCtls:',
      Object.entries(container.Sysctls ?? {}).map(([name, value]) => ` ${name}: ${value}`),
    ),
    ...section(
      'Ulimits:',
      (container.Ulimits ?? []).map(({ Name = '', Soft = 0, Hard = 0 }) => ` ${Name}: ${Soft}:${Hard}`),
    ),
    ...section(
      'Mounts:',
      (container.Mounts ?? []).flatMap(mount => [
        ` Target:\t${mount.Target ?? ''}`,
        `  Source:\t${mount.Source ?? ''}`,
        `  ReadOnly:\t${mount.ReadOnly === true}`,
        `  Type:\t\t${mount.Type ?? ''}`,
      ]),
    ),
    ...section('Configs:', files('ConfigName')),
    ...section('Secrets:', files('SecretName')),
  ]
}

function limitLines(limits: (Limit & ResourceObject) | null | undefined): readonly string[] {
  const { NanoCPUs: cpus = 0, MemoryBytes: memory = 0, Pids: pids = 0 } = limits ?? {}
  return [
    ...line('  CPU:\t\t', cpus / 1e9),
    ...(memory === 0 ? [] : [`  Memory:\t${binarySize(memory, 4)}`]),
    ...line('  PIDs:\t\t', pids),
  ]
}

function healthLines({ Healthcheck: check }: ContainerSpec): readonly string[] {
  if (!check) return []
  const time = (label: string, nanoseconds = 0): readonly string[] =>
    nanoseconds === 0 ? [] : [`${label}${goDuration(nanoseconds)}`]
  return [
    ' Healthcheck:',
    ...time('  Interval = ', check.Interval),
    ...line('  Retries = ', check.Retries),
    ...time('  StartPeriod =\t', check.StartPeriod),
    ...time('  Timeout =\t', check.Timeout),
    ...section(
      '  Tests:',
      (check.Test ?? []).map(text => `\t Test = ${text}`),
    ),
  ]
}
