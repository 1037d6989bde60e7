import type { Table } from '../command/command.ts'
import { firstWords } from '../command/help.ts'
import { describeFlags, type DescribedCommand, type DescribedFlag } from './described.ts'

/** Man pages by file name: `shoal.1`, and one for each command. */
export function manPages(
  table: Table,
  commands: readonly DescribedCommand[],
  version: string,
): ReadonlyMap<string, string> {
  const { program, groups, flags } = table
  const overview = [
    ...heading(program, version, groups[''] ?? ''),
    `.SH SYNOPSIS\n.B ${program}\n[\\fIoptions\\fR] \\fIcommand\\fR`,
    '.SH DESCRIPTION',
    'Command line for a Shoal daemon, on this or another host, with the commands of docker. The stock docker CLI ' +
      'works too:\nset DOCKER_HOST to unix:///run/shoal.sock.',
    '.SH OPTIONS',
    ...describeFlags(flags).map(flagEntry),
    '.SH COMMANDS',
    ...firstWords(table).map(([name, summary]) => `.TP\n.B ${escapeRoff(name)}\n${escapeRoff(summary)}`),
    `.PP\nEach command has its own page: ${pageOf(program, 'container ls')}(1).`,
    '.SH FILES',
    ".TP\n.I /etc/shoal/daemon.json\nThe daemon's configuration.",
    '.TP\n.I /var/lib/shoal\nImages, containers, volumes and the state of the cluster.',
  ]
  return new Map([
    [`${program}.1`, `${overview.join('\n')}\n`],
    ...commands.map((command): [string, string] => {
      const [name = ''] = command.names
      return [`${pageOf(program, name)}.1`, `${commandPage(program, command, version).join('\n')}\n`]
    }),
  ])
}

function commandPage(program: string, command: DescribedCommand, version: string): readonly string[] {
  const { names, summary, usage, note, examples, flags } = command
  const [name = '', ...others] = names
  return [
    ...heading(pageOf(program, name), version, summary),
    `.SH SYNOPSIS\n.B ${escapeRoff(`${program} ${name}`)}\n${escapeRoff(usage)}`,
    ...(others.length === 0
      ? []
      : [`.SH DESCRIPTION\nAlso: ${others.map(other => escapeRoff(`${program} ${other}`)).join(', ')}`]),
    ...(flags.length === 0 ? [] : ['.SH OPTIONS', ...flags.map(flagEntry)]),
    ...(note === undefined ? [] : [`.SH NOTES\n${escapeRoff(note)}`]),
    // A typographic quote or tilde could not be pasted into a shell.
    `.SH EXAMPLES\n.nf\n${escapeRoff(examples.join('\n')).replaceAll("'", '\\(aq').replaceAll('~', '\\(ti')}\n.fi`,
    `.SH SEE ALSO\n.BR ${program} (1)`,
  ]
}

function heading(page: string, version: string, summary: string): readonly string[] {
  return [
    `.TH ${escapeRoff(page.toUpperCase())} 1 "" "Shoal ${version}" "User Commands"`,
    `.SH NAME\n${escapeRoff(page)} \\- ${escapeRoff(summary)}`,
  ]
}

function flagEntry({ name, short, value, help }: DescribedFlag): string {
  const letter = short === undefined ? '' : `\\-${short}, `
  const argument = value === '' ? '' : ` \\fI${escapeRoff(value)}\\fR`
  return `.TP\n.B ${letter}${escapeRoff(`--${name}`)}${argument}\n${escapeRoff(help)}`
}

/** `shoal-service-create` */
function pageOf(program: string, name: string): string {
  return `${program} ${name}`.replaceAll(' ', '-')
}

function escapeRoff(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^([.'])/gm, '\\&$1')
}
