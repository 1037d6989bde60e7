import type { EndpointPortConfig, Service, UpdateConfig } from '../../../api/engine/swarm-json.ts'
import { goDuration, humanDuration } from '../../../base/duration.ts'
import { describeTask } from './task-template.ts'
import { line, pairLines, section } from './lines.ts'

/** The output of `service inspect --pretty`, with the lines of the docker CLI. @param networks names by ID */
export function describeService(service: Service, networks: ReadonlyMap<string, string>, nowMs: number): string {
  const { Spec: spec, Endpoint: endpoint } = service
  const template = spec?.TaskTemplate ?? {}
  const { health, ...task } = describeTask(template)
  const targets = (template.Networks ?? spec?.Networks ?? []).map(({ Target = '' }) => networks.get(Target) ?? Target)
  return [
    '',
    `ID:\t\t${service.ID ?? ''}`,
    `Name:\t\t${spec?.Name ?? ''}`,
    ...section('Labels:', pairLines(' ', spec?.Labels)),
    ...modeLines(service),
    ...statusLines(service, nowMs),
    ...task.placement,
    ...rolloutLines('UpdateConfig:', 'Update order:      ', spec?.UpdateConfig),
    ...rolloutLines('RollbackConfig:', 'Rollback order:    ', spec?.RollbackConfig),
    ...task.container,
    ...task.resources,
    ...(targets.length === 0 ? [] : [`Networks: ${targets.join(' ')} `]),
    `Endpoint Mode:\t${spec?.EndpointSpec?.Mode ?? endpoint?.Spec?.Mode ?? ''}`,
    ...section('Ports:', (endpoint?.Ports ?? []).flatMap(portLines)),
    ...health,
    '',
  ].join('\n')
}

function modeLines({ Spec: spec }: Service): readonly string[] {
  const { Replicated, ReplicatedJob, GlobalJob } = spec?.Mode ?? {}
  if (Replicated) return ['Service Mode:\tReplicated', ...line(' Replicas:\t', Replicated.Replicas)]
  if (ReplicatedJob)
    return [
      'Service Mode:\tReplicated Job',
      ...line(' Total Completions:\t', ReplicatedJob.TotalCompletions),
      ...line(' Max Concurrent:\t', ReplicatedJob.MaxConcurrent),
    ]
  return [`Service Mode:\t${GlobalJob ? 'Global Job' : 'Global'}`]
}

function statusLines({ UpdateStatus: status }: Service, nowMs: number): readonly string[] {
  if ((status?.State ?? '') === '') return []
  const ago = (time: string | undefined): string =>
    time === undefined ? '' : `${humanDuration(nowMs - Date.parse(time))} ago`
  return [
    'UpdateStatus:',
    ` State:\t\t${status?.State ?? ''}`,
    ...line(' Started:\t', ago(status?.StartedAt)),
    ...line(' Completed:\t', ago(status?.CompletedAt)),
    ` Message:\t${status?.Message ?? ''}`,
  ]
}

function rolloutLines(heading: string, orderLabel: string, config: UpdateConfig | null | undefined): readonly string[] {
  if (!config) return []
  return [
    heading,
    ` Parallelism:\t${config.Parallelism ?? 0}`,
    ...((config.Delay ?? 0) === 0 ? [] : [` Delay:\t\t${goDuration(config.Delay ?? 0)}`]),
    ` On failure:\t${config.FailureAction ?? ''}`,
    ...((config.Monitor ?? 0) === 0 ? [] : [` Monitoring Period: ${goDuration(config.Monitor ?? 0)}`]),
    ` Max failure ratio: ${config.MaxFailureRatio ?? 0}`,
    ` ${orderLabel}${config.Order ?? ''}`,
  ]
}

function portLines(port: EndpointPortConfig): readonly string[] {
  return [
    ` PublishedPort = ${port.PublishedPort ?? 0}`,
    `  Protocol = ${port.Protocol ?? 'tcp'}`,
    `  TargetPort = ${port.TargetPort ?? 0}`,
    `  PublishMode = ${port.PublishMode ?? 'ingress'}`,
  ]
}
