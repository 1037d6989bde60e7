import type { Config, Secret } from '../../api/engine/swarm-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { compareNatural } from './human.ts'
import { Labels } from './labels.ts'
import type { Listing } from './list.ts'
import { apiTimeText } from './time-text.ts'

type ConfigRow = Readonly<Record<'ID' | 'Name' | 'CreatedAt' | 'UpdatedAt', string>> & {
  readonly Labels: Labels
  readonly OutdatedServices?: string
}
type SecretRow = ConfigRow & { readonly Driver: string }

export function listSecrets(secrets: readonly Secret[], nowMs: number): Listing<SecretRow> {
  const rows = secrets.map(secret => ({ ...toRow(secret, secrets, nowMs), Driver: secret.Spec?.Driver?.Name ?? '' }))
  return {
    columns: [
      ['ID', 'ID'],
      ['NAME', 'Name'],
      ['DRIVER', 'Driver'],
      ['CREATED', 'CreatedAt'],
      ['UPDATED', 'UpdatedAt'],
      ...outdatedColumn(secrets),
    ],
    rows: rows.sort((a, b) => compareNatural(a.Name, b.Name)),
  }
}

export function listConfigs(configs: readonly Config[], nowMs: number): Listing<ConfigRow> {
  return {
    columns: [
      ['ID', 'ID'],
      ['NAME', 'Name'],
      ['CREATED', 'CreatedAt'],
      ['UPDATED', 'UpdatedAt'],
      ...outdatedColumn(configs),
    ],
    rows: configs.map(config => toRow(config, configs, nowMs)).sort((a, b) => compareNatural(a.Name, b.Name)),
  }
}

/** The output of `secret inspect --pretty`. */
export function describeSecret(secret: Secret): string {
  return [
    `ID:              ${secret.ID ?? ''}`,
    `Name:              ${secret.Spec?.Name ?? ''}`,
    ...labelLines(secret),
    `Driver:            ${secret.Spec?.Driver?.Name ?? ''}`,
    `Created at:        ${apiTimeText(secret.CreatedAt).toLowerCase()}`,
    `Updated at:        ${apiTimeText(secret.UpdatedAt).toLowerCase()}`,
    ...outdatedLines(secret),
  ].join('\n')
}

/** The output of `config inspect --pretty`, with the data. */
export function describeConfig(config: Config): string {
  return [
    `ID:\t\t\t${config.ID ?? ''}`,
    `Name:\t\t\t${config.Spec?.Name ?? ''}`,
    ...labelLines(config),
    `Created at:            \t${apiTimeText(config.CreatedAt).toLowerCase()}`,
    `Updated at:            \t${apiTimeText(config.UpdatedAt).toLowerCase()}`,
    ...outdatedLines(config),
    `Data:\n${Buffer.from(config.Spec?.Data ?? '', 'base64').toString()}`,
  ].join('\n')
}

function toRow(blob: Config | Secret, all: readonly (Config | Secret)[], nowMs: number): ConfigRow {
  const { ID = '', Spec, CreatedAt = '', UpdatedAt = '', OutdatedServices = [] } = blob
  const since = (time: string): string => `${humanDuration(nowMs - Date.parse(time))} ago`
  return {
    ID,
    Name: Spec?.Name ?? '',
    CreatedAt: since(CreatedAt),
    UpdatedAt: since(UpdatedAt),
    Labels: new Labels(Spec?.Labels),
    ...(all.some(isOutdated) && { OutdatedServices: OutdatedServices.join(', ') }),
  }
}

function labelLines({ Spec }: Config | Secret): readonly string[] {
  const labels = Object.entries(Spec?.Labels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
  if (labels.length === 0) return []
  return ['Labels:', ...labels.map(([name, value]) => ` - ${name}${value === '' ? '' : `=${value}`}`)]
}

/** Only while a service has an old value, so that the table is otherwise Docker's. */
function outdatedColumn(all: readonly (Config | Secret)[]): readonly (readonly [string, 'OutdatedServices'])[] {
  return all.some(isOutdated) ? [['OLD VALUE IN', 'OutdatedServices']] : []
}

function outdatedLines({ OutdatedServices }: Config | Secret): readonly string[] {
  return OutdatedServices === undefined ? [] : [`Old value in:      ${OutdatedServices.join(', ')}`]
}

function isOutdated({ OutdatedServices }: Config | Secret): boolean {
  return OutdatedServices !== undefined
}
