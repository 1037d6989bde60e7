import type { Table } from '../command/command.ts'
import { completionNodes, quote, valueFlags, type CompletionNode } from './completion-data.ts'
import type { DescribedCommand, DescribedFlag } from './described.ts'

export function fishScript(table: Table, commands: readonly DescribedCommand[]): string {
  const { program } = table
  const nodes = completionNodes(table, commands)
  const all = nodes.flatMap(({ paths }) => paths.map(path => quote(path))).join(' ')
  return `# Completion of ${program} for fish.
function __${program}_line
    set -g __${program}_globals
    set -l at ''
    set -l skip 0
    for word in (commandline -opc)[2..]
        if test $skip = 1
            set skip 0
            set -a __${program}_globals $word
        else if string match -q -- '-*' $word
            if test -z "$at"
                set -a __${program}_globals $word
                contains -- $word ${valueFlags(table).replaceAll(' | ', ' ')}; and set skip 1
            end
        else if contains -- "$at/$word" ${all}
            set at $at/$word
        end
    end
    echo $at
end
function __${program}_at
    contains -- "$(__${program}_line)" $argv
end
function __${program}_names
    __${program}_line >/dev/null
    command ${program} $__${program}_globals __names $argv 2>/dev/null
end
${nodes.flatMap(node => nodeLines(program, node)).join('\n')}
`
}

function nodeLines(
  program: string,
  { paths, commands, flags, names, flagValueKinds }: CompletionNode,
): readonly string[] {
  const start = `complete -c ${program} -n "__${program}_at ${paths.map(path => quote(path)).join(' ')}"`
  const kinds = new Map(flagValueKinds)
  const namesOf = (kind: string): string => `-f -a '(__${program}_names ${kind})'`
  return [
    ...commands.map(([word, what]) => `${start} -f -a ${word} -d ${quote(what)}`),
    ...flags.map(flag => {
      // The kind of object that the value names, or fixed choices such as `words:a,b`. A bare `words:` has no choices.
      const kind = kinds.get(`--${flag.name}`)
      return `${start} ${flagOptions(flag)}${kind === undefined || kind === 'words:' ? '' : ` ${namesOf(kind)}`}`
    }),
    ...(names === undefined ? [] : [`${start} ${namesOf(names)}`]),
  ]
}

function flagOptions({ name, short, value, help }: DescribedFlag): string {
  return [
    `-l ${name}`,
    ...(short === undefined ? [] : [`-s ${short}`]),
    ...(value === '' ? [] : ['-r']),
    `-d ${quote(help)}`,
  ].join(' ')
}
