import type { SystemVersion } from '../../api/engine/engine-json.ts'

const NAME_WIDTH = 20

type Details = Readonly<Record<string, string | undefined>>

export function clientVersionText(client: {
  readonly Version: string
  readonly ApiVersion: string
  readonly GitCommit: string
  readonly Os: string
  readonly Arch: string
  readonly Context: string
}): string {
  return [
    'Client: Shoal',
    ...row(' Version', client.Version),
    ...row(' API version', client.ApiVersion),
    ...row(' Git commit', client.GitCommit),
    ...row(' OS/Arch', `${client.Os}/${client.Arch}`),
    ...row(' Context', client.Context),
  ].join('\n')
}

/** The daemon's part: the engine, then its other components. */
export function serverVersionText({ Platform, Components }: SystemVersion): string {
  return [
    `Server: ${Platform?.Name ?? ''}`.trimEnd(),
    ...(Components ?? []).flatMap(({ Name = '', Version, Details }) => {
      const details = (Details ?? {}) as Details
      return [` ${Name}:`, ...row('  Version', Version), ...(Name === 'Engine' ? engineRows(details) : rows(details))]
    }),
  ].join('\n')
}

function engineRows(details: Details): readonly string[] {
  const text = (name: string): string => details[name] ?? ''
  return [
    ...row('  API version', `${text('ApiVersion')} (minimum version ${text('MinAPIVersion')})`),
    ...row('  Go version', text('GoVersion')),
    ...row('  Git commit', text('GitCommit')),
    ...row('  Built', text('BuildTime')),
    ...row('  OS/Arch', `${text('Os')}/${text('Arch')}`),
    ...row('  Experimental', text('Experimental')),
  ]
}

function rows(details: Details): readonly string[] {
  return Object.keys(details)
    .sort()
    .flatMap(name => row(`  ${name}`, details[name]))
}

function row(name: string, value: string | undefined): readonly string[] {
  return value === undefined || value === '' ? [] : [`${`${name}:`.padEnd(NAME_WIDTH)}${value}`]
}
